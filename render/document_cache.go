package render

import (
	"github.com/writ-dev/writ/internal/recent"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// DocumentCache keeps the documents of values that an evaluator returns again, in the same
// memory, as lang/split does for the unchanged parts of a program. The zero value is empty.
// It is safe for concurrent use.
type DocumentCache struct {
	documents recent.Map[documentKey, Document]
}

type documentKey struct {
	fields          *lang.Field
	path, namespace string
	pos, near       diag.Position
}

// Trim drops the documents that were not collected since the last Trim.
func (c *DocumentCache) Trim() { c.documents.Trim() }

// addCached is add, unless the cache has the document.
func (c *collector) addCached(v lang.Value, path string, near diag.Position, apiVersion, kind string) {
	hasDefaults := len(c.env.defaults.Labels)+len(c.env.defaults.Annotations) > 0
	if c.cache == nil || hasDefaults {
		c.add(v, path, near, apiVersion, kind)
		return
	}

	key := documentKey{&v.Fields[0], path, c.namespace, v.Pos, near}
	if d, ok := c.cache.documents.Find(key); ok {
		c.docs = append(c.docs, d)
		return
	}

	index := len(c.docs)
	problems := len(c.errs) + len(c.warnings)
	c.add(v, path, near, apiVersion, kind)

	if len(c.docs) > index && len(c.errs)+len(c.warnings) == problems {
		c.cache.documents.Keep(key, c.docs[index])
	}
}
