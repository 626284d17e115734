package git

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/capped"
)

// markConversions sets Conversion for the files that a checkout changes: line
// endings, $Id$ and encodings. Filters never run, since the configuration of a
// workshop defines none.
func (w *workshop) markConversions(ctx context.Context, commit string, files map[string]entry) error {
	var names bytes.Buffer
	hasAttributes := false
	for name, e := range files {
		if e.Mode != modeLink {
			names.WriteString(name + "\x00")
			hasAttributes = hasAttributes || path.Base(name) == ".gitattributes"
		}
	}
	if !hasAttributes {
		return nil
	}
	if err := os.Mkdir(w.path("files"), 0o700); err != nil {
		return fail(Failed, "read attributes: %w", err)
	}
	w.env = append(w.env, "GIT_INDEX_FILE="+w.path("index"), "GIT_WORK_TREE="+w.path("files"))
	if _, err := w.run(ctx, "read-tree", "--end-of-options", commit); err != nil {
		return err
	}
	out := &capped.Head{Limit: maxAnswer, Strict: true}
	if err := w.stream(ctx, &names, out, "check-attr", "--cached", "--all", "-z", "--stdin"); err != nil {
		return err
	}
	attributes, converted := map[string][]string{}, map[string]bool{}
	for f := strings.Split(out.String(), "\x00"); len(f) >= 3; f = f[3:] {
		name, attribute := f[0], f[1]+"="+f[2]
		attributes[name] = append(attributes[name], attribute)
		if attribute == "eol=crlf" || attribute == "ident=set" || f[1] == "working-tree-encoding" {
			converted[name] = true
		}
	}
	for name := range converted {
		slices.Sort(attributes[name])
		e := files[name]
		e.Conversion = strings.Join(attributes[name], " ")
		files[name] = e
	}
	return nil
}

// convertFiles replaces the newly written files that need a conversion by what
// git checks out for them.
func (w *workshop) convertFiles(ctx context.Context, root *os.Root, old, files map[string]entry) error {
	var names []string
	var total int64
	for name, e := range files {
		switch {
		case e.Conversion == "":
			total += e.size
		case !e.equals(old[name]):
			names = append(names, name)
		default:
			info, err := root.Lstat(name)
			if err != nil {
				return fail(Failed, "read the tree: %w", err)
			}
			total += info.Size()
		}
	}
	if len(names) > 0 {
		if err := w.stream(ctx, strings.NewReader(strings.Join(names, "\x00")+"\x00"), io.Discard, "checkout-index", "-z", "--stdin"); err != nil {
			return err
		}
	}
	for _, name := range names {
		n, err := overwriteFile(root, name, filepath.Join(w.path("files"), name), w.m.o.MaxTree-total+1)
		if err != nil {
			return fail(Failed, "convert %s: %w", name, err)
		}
		total += n
	}
	if total > w.m.o.MaxTree {
		return fail(TooLarge, "the files of the commit have more than %d bytes", w.m.o.MaxTree)
	}
	return nil
}

// overwriteFile copies at most limit bytes of source over a file below root.
func overwriteFile(root *os.Root, name, source string, limit int64) (int64, error) {
	from, err := os.Open(source)
	if err != nil {
		return 0, err
	}
	defer from.Close()
	to, err := root.Create(name)
	if err != nil {
		return 0, err
	}
	n, err := io.Copy(to, io.LimitReader(from, limit))
	return n, errors.Join(err, to.Close())
}
