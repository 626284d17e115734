package custody

import (
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// WrongImage is an image that cannot open the data of an instance.
type WrongImage struct {
	// Source declares the instance.
	Source object.Key
	api.Problem
}

// FindWrongImages checks the instances that some documents declare against the objects that
// they have now. It passes over an instance whose class is not among the documents.
func FindWrongImages(documents []object.Object, getLive access.GetterFunc) (wrong []WrongImage) {
	state := liveDocuments{State: IndexDeclarations(documents), getLive: getLive}
	for _, d := range access.ListDeclarations(state, "") {
		_, problems := access.ExpandDeclaration(state, d, nil)
		for _, p := range problems {
			if p.Code == api.CodeDataVersion {
				wrong = append(wrong, WrongImage{Source: d.Source(), Problem: p})
			}
		}
	}
	return wrong
}

// liveDocuments lets a Blueprint among the documents read its existing instance.
type liveDocuments struct {
	access.State
	getLive access.GetterFunc
}

// GetLive implements access.LiveReader.
func (s liveDocuments) GetLive(k object.Key) (object.Object, bool) { return s.getLive(k) }
