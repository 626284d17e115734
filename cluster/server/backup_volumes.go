package server

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/internal/backup"
	"github.com/writ-dev/writ/cluster/internal/transfer"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/seal"
	"github.com/writ-dev/writ/internal/section"
)

// BackupContents describes what a backup holds.
type BackupContents struct {
	// HasVolumes reports whether volumes were requested for the backup.
	HasVolumes bool `json:"hasVolumes"`
	// Volumes lists all of the cluster's volumes, including those that were omitted.
	Volumes []BackupVolume `json:"volumes,omitempty"`
	// Images is the number of uploaded images in the backup.
	Images int `json:"images,omitempty"`
	// ImageErrors describes the images that could not be read.
	ImageErrors []string `json:"imageErrors,omitempty"`
	// Held is the unfinished work that [BackupFile.RestoreWith] has held.
	Held []health.Hold `json:"held,omitempty"`
	// Skipped describes the schedules on which it has kept the cluster from catching up.
	Skipped []string `json:"skipped,omitempty"`
	// SavedImages are the images that Images counts.
	SavedImages []BackupImage `json:"-"`
	// Objects are all stored objects, including Secrets and the server's own records.
	Objects []object.Object `json:"-"`
}

// The values of [BackupVolume.Method].
const (
	// MethodDump means that the backup holds the output of a container's dump command,
	// and MethodCopy that it holds a copy of the files.
	MethodDump, MethodCopy = "dump", "copy"
	// MethodEmpty means that the volume had no data, and MethodOmitted that its data
	// is not in the backup.
	MethodEmpty, MethodOmitted = "empty", "omitted"
)

// BackupVolume describes a PersistentVolume in a backup.
type BackupVolume struct {
	// Name is the name of the PersistentVolume.
	Name string `json:"name"`
	// Claim is the PersistentVolumeClaim, as NAMESPACE/NAME, if the volume was bound.
	Claim string `json:"claim,omitempty"`
	// Node is the name of the node that held the volume.
	Node string `json:"node"`
	// Method is MethodDump, MethodCopy, MethodEmpty or MethodOmitted.
	Method string `json:"method"`
	// Bytes is the disk space that the volume needs when it is restored.
	Bytes int64 `json:"bytes,omitempty"`
	// PausedMillis is how long the volume's pods were paused for the backup, in
	// milliseconds.
	PausedMillis int64 `json:"pausedMillis,omitempty"`
	// Copied is the time of the volume's data, which is later than the time of the objects.
	// It is zero in the backups of earlier releases.
	Copied time.Time `json:"copied,omitzero"`
	// Warning describes a problem that did not prevent the backup of the volume.
	Warning string `json:"warning,omitempty"`
	// Error is why the volume was omitted although volumes were requested.
	Error string `json:"error,omitempty"`

	// Volume is the PersistentVolume as stored in the backup.
	Volume *corev1.PersistentVolume `json:"-"`
	// ClaimObject is the stored PersistentVolumeClaim, or nil if the volume was not
	// bound.
	ClaimObject *corev1.PersistentVolumeClaim `json:"-"`
	// position is the index of its section.
	position int
}

// HasData reports whether the backup holds data to restore for the volume.
func (v BackupVolume) HasData() bool { return v.Method == MethodDump || v.Method == MethodCopy }

func listContents(found *backup.Backup) *BackupContents {
	contents, view := &BackupContents{HasVolumes: found.HasVolumes}, found.State.View()
	contents.Objects = slices.Collect(view.All())
	contents.SavedImages = listImages(found.Sections)
	pauses := map[string]int64{}
	begun := map[string]time.Time{}
	for _, s := range found.Sections {
		begun[s.Name] = s.Time
		pauses[s.Pause] = max(pauses[s.Pause], s.PausedMillis)
		if s.Kind == section.Image && s.Error == "" {
			contents.Images++
		} else if s.Kind == section.Image {
			contents.ImageErrors = append(contents.ImageErrors, s.Error)
		}
	}
	for _, v := range transfer.ListVolumes(view) {
		entry := BackupVolume{Name: v.Name, Node: volume.NodeName(v), Method: MethodOmitted, Volume: v}
		if ref := v.Spec.ClaimRef; ref != nil {
			if o, ok := view.Get(api.PersistentVolumeClaim.Key(ref.Namespace, ref.Name)); ok {
				if claim, err := api.Decode[corev1.PersistentVolumeClaim](o); err == nil && volume.IsBound(v, claim) {
					entry.Claim, entry.ClaimObject = ref.Namespace+"/"+ref.Name, claim
				}
			}
		}
		for i, s := range found.Sections {
			if s.Kind == section.Volume && s.Name == v.Name {
				s.PausedMillis = pauses[s.Pause]
				entry.applySection(i, s)
				entry.Copied = begun[cmp.Or(s.Pause, s.Name)] // The volumes of one pause are as old as the first of them.
			}
		}
		contents.Volumes = append(contents.Volumes, entry)
	}
	return contents
}

// applySection turns the error of an earlier section, a failed dump, into a warning.
func (v *BackupVolume) applySection(position int, s backup.Section) {
	v.Warning = s.Warning
	if v.Error != "" && s.Error == "" && !s.Absent {
		v.Warning = v.Error + "; its files were copied instead"
		if s.Warning != "" {
			v.Warning += "; " + s.Warning
		}
	}

	v.position, v.Bytes, v.PausedMillis, v.Error = position, s.Bytes, s.PausedMillis, s.Error
	switch {
	case s.Error != "":
		v.Method = MethodOmitted
	case s.Absent:
		v.Method = MethodEmpty
	case s.Dump != nil:
		v.Method = MethodDump
	default:
		v.Method = MethodCopy
	}
}

// ReadVolumes calls use for each of the given volumes that has data, in file order,
// and stops at the first error. The volumes must come from [BackupFile.Verify]. The
// write function produces the body of a PUT to [api.PathVolumes]. It may be called
// once, and only until use returns.
func (b BackupFile) ReadVolumes(volumes []BackupVolume, use func(v BackupVolume, write func(io.Writer) error) error) error {
	return b.Source().ReadVolumes(volumes, use)
}

// ReadVolumes is like [BackupFile.ReadVolumes].
func (b BackupSource) ReadVolumes(volumes []BackupVolume, use func(v BackupVolume, write func(io.Writer) error) error) error {
	wanted := map[int]BackupVolume{}
	for _, v := range volumes {
		if v.HasData() {
			wanted[v.position] = v
		}
	}

	return readSections(b, wanted, func(v BackupVolume, s openSection) error {
		if s.header.Name != v.Name {
			return b.newChangedError()
		}
		return use(v, func(w io.Writer) error { return s.source.explain(copySection(w, s.header, s.body)) })
	})
}

// openSection is the section of a backup that is being read.
type openSection struct {
	header section.Header
	body   *section.Reader
	source *sourceReader
}

// readSections calls use for the sections at the positions in wanted, until the first error.
func readSections[T any](b BackupSource, wanted map[int]T, use func(T, openSection) error) error {
	return b.read(func(r *sourceReader, keys *seal.Ring) error {
		in, err := backup.OpenSections(r, keys)
		if err != nil {
			return err
		}

		left := len(wanted)
		for position := 0; left > 0; position++ {
			header, err := in.Next()
			if err != nil {
				return err
			}

			item, isWanted := wanted[position]
			if !isWanted {
				continue
			}
			if err := use(item, openSection{header: header, body: in, source: r}); err != nil {
				return err
			}
			left--
		}
		return nil
	})
}

func (b BackupSource) newChangedError() error {
	return fmt.Errorf("%s has changed since it was verified; try again", b.Path)
}

// copySection writes the current section of in as a stream of its own.
func copySection(w io.Writer, h section.Header, in *section.Reader) error {
	out := section.NewWriter(w)
	_ = out.Begin(h) // The next write repeats an error.
	if _, err := in.WriteTo(out); err != nil {
		return err
	}
	trailer, _ := in.Finish()
	_ = out.End(trailer)
	return out.Close()
}
