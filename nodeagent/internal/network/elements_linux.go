package network

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/nftables"
)

const (
	// elementSize is more than one element takes in a message, and chunk how many
	// go into one: attributes are shorter than 64 KiB.
	elementSize = 96
	chunk       = 600
)

// elements is the content of a set or map. Keys and values are padded with zeros.
type (
	elements     map[elementKey]elementValue
	elementKey   [20]byte
	elementValue [8]byte
)

// update runs a change of the table and commits it. After an error the table's
// content is read from the kernel again.
func (r *rules) update(change func() error) (err error) {
	r.write.Lock()
	defer r.write.Unlock()
	if r.w == nil {
		if r.w, err = openChannel(r.thread); err != nil {
			return err
		}
	}
	if r.content == nil {
		err = r.readContent()
	}
	if err == nil {
		err = change()
	}
	if err == nil {
		err = r.w.flush()
	}
	if err != nil {
		// Replies to the failed exchange must not be read as those to the next.
		_ = r.w.close()
		r.w, r.content, r.sizes = nil, nil, nil
	}
	return err
}

func (r *rules) readContent() error {
	r.content = map[*nftables.Set]elements{}
	for _, set := range r.sets.listProgrammed() {
		list, err := r.w.dump(set)
		if err != nil {
			return fmt.Errorf("read set %s: %w", set.Name, err)
		}
		r.content[set] = make(elements, len(list))
		for _, e := range list {
			var key elementKey
			var value elementValue
			copy(key[:], e.Key)
			copy(value[:], e.Val)
			r.content[set][key] = value
		}
	}
	return nil
}

// putElements adds elements. A changed value is replaced within one transaction.
func (r *rules) putElements(set *nftables.Set, want elements) error {
	have := r.content[set]
	var changed []elementKey
	for key, value := range want {
		if old, ok := have[key]; !ok || old != value {
			changed = append(changed, key)
		}
	}
	for keys := range slices.Chunk(changed, chunk) {
		var remove, add []nftables.SetElement
		for _, key := range keys {
			value := want[key]
			if _, ok := have[key]; ok {
				remove = append(remove, nftables.SetElement{Key: key[:set.KeyType.Bytes]})
			}
			add = append(add, nftables.SetElement{Key: key[:set.KeyType.Bytes], Val: value[:set.DataType.Bytes]})
			have[key] = value
		}
		if err := r.queueElements(set, remove, add); err != nil {
			return err
		}
	}
	return nil
}

// pruneElements deletes the elements that are not in keep.
func (r *rules) pruneElements(set *nftables.Set, keep elements) error {
	var stale []nftables.SetElement
	for key := range r.content[set] {
		if _, ok := keep[key]; !ok {
			stale = append(stale, nftables.SetElement{Key: slices.Clone(key[:set.KeyType.Bytes])})
			delete(r.content[set], key)
		}
	}
	for remove := range slices.Chunk(stale, chunk) {
		if err := r.queueElements(set, remove, nil); err != nil {
			return err
		}
	}
	return nil
}

func (r *rules) replaceElements(set *nftables.Set, want elements) error {
	if err := r.putElements(set, want); err != nil {
		return err
	}
	return r.pruneElements(set, want)
}

func (r *rules) queueElements(set *nftables.Set, remove, add []nftables.SetElement) error {
	err := r.w.reserve((len(remove) + len(add)) * elementSize)
	if len(remove) > 0 {
		err = errors.Join(err, r.w.conn.SetDeleteElements(set, remove))
	}
	if len(add) > 0 {
		err = errors.Join(err, r.w.conn.SetAddElements(set, add))
	}
	return err
}
