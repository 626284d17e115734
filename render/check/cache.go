package check

import (
	"bytes"
	"encoding/json"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/recent"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// Store keeps verdicts between runs of one build of Writ. A session of render/cache is one.
type Store interface {
	Recall(question string) (answer []byte, reads []lang.Read, ok bool)
	Remember(question string, reads []lang.Read, answer ...[]byte)
}

// Cache remembers what was found out about single documents, by their content. The zero
// value is empty, and nil caches nothing.
type Cache struct {
	// Store is optional.
	Store Store

	digests recent.Map[object.Object, string]
	looked  recent.Map[lookedKey, *looked]
	crds    recent.Map[string, *customKind]
	custom  recent.Map[string, customVerdict]
}

type lookedKey struct {
	digest string
	target Target
}

// Trim drops from memory the documents that were not checked since the last Trim.
func (c *Cache) Trim() {
	c.digests.Trim()
	c.looked.Trim()
	c.crds.Trim()
	c.custom.Trim()
}

// Judge is the function Judge, for documents that may have been judged before.
func (c *Cache) Judge(documents []render.Document) []Judgement {
	if c == nil || c.Store == nil {
		return Judge(documents)
	}

	judged := make([]Judgement, len(documents))
	each(len(documents), func(i int) {
		question := "judgement " + c.digest(documents[i].Object)
		if _, ok := load(c, question, &judged[i]); !ok {
			judged[i] = judgeDocument(documents[i])
			save(c, question, judged[i], nil)
		}
		judged[i].locate(documents[i].Origin)
	})
	return judged
}

func (c *Cache) digest(o object.Object) string {
	return c.digests.Ensure(o, func() string { return lang.Digest(o.JSON()) })
}

func (c *Cache) look(s Subject, o object.Object) *looked {
	if c == nil {
		return inspect(o, s.validate(o))
	}

	key := lookedKey{c.digest(o), s.Target}
	return c.looked.Ensure(key, func() *looked { return c.lookStored(s, o, key) })
}

// storedValidation is followed by the document with its defaults, if it has been made.
type storedValidation struct {
	validation
	APIVersion string     `json:",omitzero"`
	Key        object.Key `json:",omitzero"`
}

func (c *Cache) lookStored(s Subject, o object.Object, key lookedKey) *looked {
	question := "validation " + string(key.target) + " " + key.digest

	var stored storedValidation
	full, ok := load(c, question, &stored)
	if ok {
		if len(full) > 0 {
			stored.Admitted.full = object.Known(full, stored.APIVersion, stored.Key)
		}
		return inspect(o, stored.validation)
	}

	l := inspect(o, s.validate(o))
	stored = storedValidation{validation: l.validation}
	if made := stored.Admitted.full; !made.IsZero() {
		full = made.JSON()
		stored.APIVersion = made.APIVersion()
		stored.Key = made.Key()
	}

	save(c, question, stored, full)
	return l
}

// verdict is what a Store has: a line of JSON, and an attachment.
type verdict interface {
	Judgement | storedValidation | customVerdict | customName
}

func load[V verdict](c *Cache, question string, v *V) (attachment []byte, ok bool) {
	if c.Store == nil {
		return nil, false
	}

	answer, _, ok := c.Store.Recall(question)
	line, attachment, _ := bytes.Cut(answer, []byte{'\n'})
	if !ok || json.Unmarshal(line, v) != nil {
		return nil, false
	}
	return attachment, true
}

func save[V verdict](c *Cache, question string, v V, attachment []byte) {
	if c.Store == nil {
		return
	}
	if line, err := json.Marshal(v); err == nil {
		c.Store.Remember(question, nil, append(line, '\n'), attachment)
	}
}
