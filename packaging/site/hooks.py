"""Lets MkDocs build the manual as it is written for GitHub."""

import posixpath
import re
from pathlib import Path
from typing import Any

import mdformat
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import Files
from mkdocs.structure.pages import Page


def on_config(config: MkDocsConfig) -> None:
    """Take the sidebar from docs/README.md, as docs/contents.go reads it."""
    nav: list[Any] = [{"Contents": "README.md"}]
    part = group = nav
    for line in Path(config.docs_dir, "README.md").read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            part = group = []
            nav.append({line.removeprefix("## "): part})
        elif line.startswith("### "):
            group = []
            part.append({line.removeprefix("### "): group})
        elif entry := re.match(r"- \[(.+?)\]\((.+?)\): ", line):
            group.append({entry[1].replace("`", ""): entry[2]})
    config.nav = nav


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Send links that leave docs/ to the repository, and indent lists by the four spaces that MkDocs needs."""

    def to_source(link: re.Match[str]) -> str:
        target = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page.file.src_uri), link[1]))
        return link[0] if target.startswith("docs/") else f"]({config.extra['source_url']}/{target})"

    markdown = re.sub(r"\]\((\.\./[^)]+)\)", to_source, markdown)
    return mdformat.text(markdown, extensions={"gfm", "mkdocs"}, options={"number": True})
