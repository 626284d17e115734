package lang

import (
	"io/fs"
	"path"
	"strings"
	"time"
)

// Shared is what programs of one module have seen of its files, for evaluating
// many: a thousand that lie beside each other have the directories above them and
// the packages that they import in common, which would be read a thousand times.
// It is not safe for concurrent use.
type Shared struct {
	// still is Program.Still. Without it only files and names are kept, for as long as
	// their marks stay the same.
	still bool

	names map[string]markedNames
	files map[string]markedFile
	infos map[string]info
	lists map[string]listing
	size  int
}

// maxShared bounds what is kept, in bytes, roughly: then it begins anew, as most of
// it is of programs that are done.
const maxShared = 16 << 20

// keep adds something of a size to one of the maps of s.
func keep[V any](s *Shared, in *map[string]V, name string, v V, size int) {
	size += len(name) + 100
	if size > maxShared/4 {
		return // hardly what programs have in common
	}
	if s.size+size > maxShared {
		*s = Shared{still: s.still}
	}
	if *in == nil {
		*in = map[string]V{}
	}
	(*in)[name] = v
	s.size += size
}

type markedNames struct {
	mark  Mark
	names []string
}

type markedFile struct {
	mark Mark
	file file
}

type info struct {
	fs.FileInfo
	err error
}

// file reads the file called name, which is inner in fsys, unless its content is known.
func (s *Shared) file(name string, fsys fs.FS, inner string) file {
	if s == nil {
		return newFile(ReadSource(fsys, inner))
	}

	mark := s.takeMark(fsys, inner)
	if have, ok := s.files[name]; ok && (s.still || have.mark.Same(mark)) {
		return have.file
	}

	f := newFile(ReadSource(fsys, inner))
	if s.still || mark.Usable() && f.err == nil {
		keep(s, &s.files, name, markedFile{mark, f}, len(f.data))
	}
	return f
}

// takeMark returns the zero Mark if files do not change, or if the system cannot tell.
func (s *Shared) takeMark(fsys fs.FS, name string) Mark {
	if s.still {
		return Mark{}
	}

	now := time.Now() // before it is looked at: what changes later gets another mark
	info, err := fs.Stat(fsys, name)
	if err != nil {
		return Mark{}
	}
	return markOf(info, now)
}

// stat is file for what the system tells of a file or directory.
func (s *Shared) stat(name string, ask func() (fs.FileInfo, error)) (fs.FileInfo, error) {
	if s == nil || !s.still {
		return ask()
	}
	i, ok := s.infos[name]
	if !ok {
		i.FileInfo, i.err = ask()
		keep(s, &s.infos, name, i, 0)
	}
	return i.FileInfo, i.err
}

// list is file for what a directory has in it.
func (s *Shared) list(name string, read func() listing) listing {
	if s == nil || !s.still {
		return read()
	}
	l, ok := s.lists[name]
	if !ok {
		l = read()
		keep(s, &s.lists, name, l, 200*len(l.entries))
	}
	return l
}

// readNames is the function of that name for the directory called name, which is
// dir in fsys, or what is known as long as it holds. Callers do not change the
// names.
func (s *Shared) readNames(name string, fsys fs.FS, dir, ext string) ([]string, error) {
	if s == nil {
		return readNames(fsys, dir, ext)
	}
	if l, ok := s.lists[name]; ok && l.err == nil {
		return withExtension(l.entries, ext), nil
	}
	key := path.Join(name, "*"+ext)
	have, ok := s.names[key]
	mark := s.takeMark(fsys, dir)
	if ok && (s.still || have.mark.Same(mark)) {
		return have.names, nil
	}
	found, err := readNames(fsys, dir, ext)
	if err == nil && (s.still || mark.Usable()) {
		keep(s, &s.names, key, markedNames{mark, found}, 50*len(found))
	}
	return found, err
}

// withExtension is what readNames finds, of a whole listing.
func withExtension(entries []fs.DirEntry, ext string) []string {
	found := []string{}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ext) && !e.IsDir() && !IsAppleDouble(e.Name()) {
			found = append(found, e.Name())
		}
	}
	return found
}

// readNames lists the files in a directory whose names end in ext. A link counts as one
// wherever it leads: what a directory lists depends on nothing outside of it.
func readNames(fsys fs.FS, dir, ext string) ([]string, error) {
	entries, err := readDir(fsys, dir)
	if err != nil {
		return nil, err
	}
	return withExtension(entries, ext), nil
}
