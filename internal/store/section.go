package store

import (
	"context"
	"errors"
	"io"
)

// sectionBuffer is the size of a section's parts on GCS and Azure. Azure's SDK takes no less.
const sectionBuffer = 1 << 20

// UploadSection is Upload for all of r, which is usually part of a file. It needs about 1 MiB of
// memory. On S3 it is one request that starts again after a failure, so r should be well under 1 GiB.
func (s *Store) UploadSection(ctx context.Context, key string, r *io.SectionReader) error {
	full, err := s.full(key)
	if err != nil {
		return s.wrap("uploading", key, err)
	}
	ctx, dog := watch(ctx)
	defer dog.end()
	dog.expect(writeStall, errNotAccepted)
	src := section{io.NewSectionReader(&watchedSection{r: r, dog: dog}, 0, r.Size())}
	_, err = await(ctx, s.slots, func() (struct{}, error) {
		return struct{}{}, s.guarded().Upload(reporting(ctx, dog), full, src)
	})
	return s.wrap("uploading", key, err)
}

// section is an upload's source that can be read again, so a backend need not buffer it.
type section struct{ *io.SectionReader }

func (s section) rewound() *io.SectionReader { return io.NewSectionReader(s, 0, s.Size()) }

// errShortSource is not io.ErrUnexpectedEOF, which some SDKs take for the source's regular end.
var errShortSource = errors.New("the upload's source is shorter than its stated size")

// watchedSection counts reads as progress, and fails if the source ends early.
type watchedSection struct {
	r   *io.SectionReader
	dog *watchdog
}

func (w *watchedSection) ReadAt(p []byte, offset int64) (int, error) {
	n, err := w.r.ReadAt(p, offset)
	w.dog.restart()
	if n < len(p) && err == io.EOF {
		err = errShortSource
	}
	return n, err
}
