# The manual as a web site. Its configuration is in packaging/site.
SITE_VENV := $(TOOLS)/site

.PHONY: site

site: $(SITE_VENV)/installed ## the manual with a sidebar and search, in bin/site; needs Python
	PYTHONDONTWRITEBYTECODE=1 $(SITE_VENV)/bin/mkdocs build --strict --config-file packaging/site/mkdocs.yml

$(SITE_VENV)/installed: packaging/site/requirements.txt
	python3 -m venv --clear $(SITE_VENV)
	$(SITE_VENV)/bin/pip install --quiet --disable-pip-version-check --no-deps --requirement $<
	touch $@
