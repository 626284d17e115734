package server

import (
	"io"

	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/internal/section"
)

// BackupImage is an uploaded image in a backup.
type BackupImage struct {
	// Namespace is the one that may run the image.
	Namespace string `json:"namespace"`
	// Digest is that of its manifest.
	Digest string `json:"digest"`
	// position is the index of its section.
	position int
}

func listImages(sections []backup.Section) (images []BackupImage) {
	for i, s := range sections {
		if s.Kind != section.Image || s.Error != "" {
			continue
		}
		if file, err := imagestore.ParseFile(s.Name); err == nil {
			namespace, digest := file.Split()
			images = append(images, BackupImage{Namespace: namespace, Digest: digest, position: i})
		}
	}
	return images
}

// ReadImages calls use with the archive of each image, in file order, and stops at the first
// error. The images must come from [BackupSource.Verify]. The archive is valid until use returns.
func (b BackupSource) ReadImages(images []BackupImage, use func(image BackupImage, archive io.Reader) error) error {
	wanted := map[int]BackupImage{}
	for _, image := range images {
		wanted[image.position] = image
	}

	return readSections(b, wanted, func(image BackupImage, s openSection) error {
		if s.header.Kind != section.Image {
			return b.newChangedError()
		}
		return use(image, s.body)
	})
}
