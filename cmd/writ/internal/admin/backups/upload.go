package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/s3"
	"github.com/writ-dev/writ/internal/seal"
)

// errIncomplete aborts the upload of an incomplete backup to a key that is for complete backups.
var errIncomplete = errors.New("the backup is incomplete")

func (b *bucket) save(ctx context.Context, r saveRequest) (info server.BackupInfo, err error) {
	if err := b.checkReplaceable(ctx, r.paths.complete); err != nil {
		return info, err
	}

	dir := r.paths.complete[:strings.LastIndex(r.paths.complete, "/")+1]
	b.warnOfLeftovers(dir, b.removeLeftovers(ctx, dir, r.paths))

	if !r.paths.isNumbered {
		return b.saveSingle(ctx, r)
	}

	info, err = b.saveNumbered(ctx, r)
	if err == nil {
		b.warnOfLeftovers(dir, b.removeUnverified(ctx, dir))
	}
	return info, err
}

// saveNumbered saves a backup in a directory, where its marker tells whether it is complete.
func (b *bucket) saveNumbered(ctx context.Context, r saveRequest) (none server.BackupInfo, _ error) {
	info, err := b.upload(ctx, r, r.paths.complete)
	if err != nil {
		return none, err
	}

	marker := r.chooseMarker(info)
	if err := b.client.Put(ctx, b.toKey(marker), []byte(markerText)); err != nil {
		return none, fmt.Errorf("the new backup counts as unverified, because %s could not be written: %w", marker, err)
	}
	if r.isIncomplete(info) {
		b.ui.Warnf("%s is marked as incomplete, and a restore uses it only if you name it", info.File)
	}
	return info, nil
}

// saveSingle saves a backup under a key that the user chose. It writes no marker. An upload
// cannot change its key, so an incomplete backup is made a second time.
func (b *bucket) saveSingle(ctx context.Context, r saveRequest) (none server.BackupInfo, _ error) {
	if err := b.checkUnmarked(ctx, r.paths.complete); err != nil {
		return none, err
	}

	info, err := b.upload(ctx, r, r.paths.complete)
	if !errors.Is(err, errIncomplete) {
		return info, err
	}

	b.ui.Warnf("the backup is incomplete and must not replace %s, so it is made again as %s", r.paths.complete, r.paths.incomplete)
	if err := b.checkReplaceable(ctx, r.paths.incomplete); err != nil {
		return none, err
	}
	info, err = b.upload(ctx, r, r.paths.incomplete)
	if err == nil && !r.isIncomplete(info) {
		err = fmt.Errorf("%s is unchanged, because a volume failed at first; %s has all volumes despite its name. Back up again", r.paths.complete, info.File)
	}
	return info, err
}

// checkUnmarked refuses to replace a backup of a directory, whose marker would then vouch for other content.
func (b *bucket) checkUnmarked(ctx context.Context, target string) error {
	if !fileName.MatchString(path.Base(target)) {
		return nil
	}

	markers, err := b.listMarkers(ctx, target)
	if len(markers) > 0 {
		return fmt.Errorf("%s is a backup of its directory; name the directory, or choose another name", target)
	}
	return err
}

// upload stores a new backup and reads it back. The object appears only if the cluster sent a whole backup.
func (b *bucket) upload(ctx context.Context, r saveRequest, target string) (none server.BackupInfo, _ error) {
	var metadata s3.Metadata
	if r.paths.isNumbered {
		metadata = s3.Metadata{markerMetadata: "required"}
	}
	mustBeComplete := !r.paths.isNumbered && target == r.paths.complete

	var sent server.BackupInfo
	err := b.client.Upload(ctx, b.toKey(target), metadata, func(w io.Writer) (err error) {
		sent, err = b.writeEncrypted(ctx, w, r)
		if err == nil && mustBeComplete && r.isIncomplete(sent) {
			return errIncomplete
		}
		return err
	})
	if err != nil {
		return none, fmt.Errorf("upload to %s: %w", target, err)
	}

	stored, err := b.readBack(ctx, target, r.keyFile)
	if err != nil {
		return none, err
	}
	if !stored.Created.Equal(sent.Created) || stored.Revision != sent.Revision {
		return none, fmt.Errorf("%s has another backup than the upload; check that no other command writes to it, and try again", target)
	}
	return stored, nil
}

// writeEncrypted verifies the cluster's stream while it copies the stream.
func (b *bucket) writeEncrypted(ctx context.Context, to io.Writer, r saveRequest) (none server.BackupInfo, _ error) {
	keys, err := seal.OpenFile(r.keyFile)
	if err != nil {
		return none, err
	}
	stream, err := r.open(ctx)
	if err != nil {
		return none, err
	}
	defer stream.Close()

	encrypted, err := keys.NewWriter(to)
	if err != nil {
		return none, err
	}
	copied := &watchedReader{from: io.TeeReader(explainingReader{showProgress(b.ui, "uploading", stream, -1)}, encrypted)}

	source := server.BackupSource{Path: "the server's backup", Open: func() (io.ReadCloser, error) { return io.NopCloser(copied), nil }}
	info, err := source.Verify()
	if err == nil {
		_, err = io.Copy(io.Discard, copied) // The stream can still fail at its end.
	}
	if copied.failure != nil {
		return none, copied.failure
	}
	if err != nil {
		return none, err
	}
	return info, encrypted.Close()
}

// readBack verifies a new object. It deletes the object only if the storage delivered damaged content.
func (b *bucket) readBack(ctx context.Context, target, keyFile string) (none server.BackupInfo, _ error) {
	const unreadFormat = "the new backup was uploaded, but is unverified because it could not be read back: %w"
	object, err := b.newOpener(ctx, target)()
	if err != nil {
		return none, fmt.Errorf(unreadFormat, fmt.Errorf("read %s: %w", target, err))
	}
	defer object.Close()

	download := &watchedReader{from: object}
	source := server.BackupSource{Path: target, KeyFile: keyFile, Open: func() (io.ReadCloser, error) { return io.NopCloser(download), nil }}
	info, err := source.Verify()
	if err == nil {
		return info, nil
	}
	if download.failure != nil || !download.wasRead {
		return none, fmt.Errorf(unreadFormat, err)
	}

	damage := fmt.Errorf("the new backup could not be verified, and is discarded; check the storage: %w", err)
	return none, errors.Join(damage, b.deleteObject(ctx, target))
}

// watchedReader tells a failed transfer from damaged content.
type watchedReader struct {
	from    io.Reader
	wasRead bool
	failure error
}

func (r *watchedReader) Read(p []byte) (int, error) {
	r.wasRead = true
	n, err := r.from.Read(p)
	if err != nil && err != io.EOF {
		r.failure = err
	}
	return n, err
}
