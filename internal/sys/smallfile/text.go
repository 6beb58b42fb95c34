package smallfile

import "bytes"

const byteOrderMark = "\xef\xbb\xbf"

// Tidy removes from a key or PEM file what editors add: byte order marks, which joined files have
// on any line, and space at the ends of lines.
func Tidy(text []byte) []byte {
	tidy := make([]byte, 0, len(text)+1)
	for line := range bytes.Lines(text) {
		line = bytes.TrimPrefix(line, []byte(byteOrderMark))
		tidy = append(append(tidy, bytes.TrimRight(line, " \t\r\n")...), '\n')
	}
	return tidy
}

// Marked reports a byte order mark, which hides a PEM block from Go's parser.
func Marked(text []byte) bool { return bytes.Contains(text, []byte(byteOrderMark)) }

// ReadKeys is Read and Tidy.
func ReadKeys(path string) ([]byte, error) {
	text, err := Read(path)
	if err != nil {
		return nil, err
	}
	return Tidy(text), nil
}
