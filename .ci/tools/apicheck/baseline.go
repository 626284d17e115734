package main

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"os"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
)

// A baseline is a gzipped gob of a list of recordedPackage.
type recordedPackage struct {
	Path string
	// ExportData has no source positions.
	ExportData []byte
}

func writeBaseline(module *apidiff.Module, path string) error {
	var records []recordedPackage
	for _, p := range module.Packages {
		var data bytes.Buffer
		if err := gcexportdata.Write(&data, token.NewFileSet(), p); err != nil {
			return fmt.Errorf("export %s: %w", p.Path(), err)
		}
		records = append(records, recordedPackage{Path: p.Path(), ExportData: data.Bytes()})
	}

	var file bytes.Buffer
	w := gzip.NewWriter(&file)
	if err := errors.Join(gob.NewEncoder(w).Encode(records), w.Close()); err != nil {
		return err
	}
	return os.WriteFile(path, file.Bytes(), 0o644)
}

func readBaseline(path string) ([]*types.Package, error) {
	file, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	r, err := gzip.NewReader(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}

	var records []recordedPackage
	if err := gob.NewDecoder(r).Decode(&records); err != nil {
		return nil, err
	}

	// The packages share their imports, so that a type is identical wherever it occurs.
	imports := map[string]*types.Package{}
	var released []*types.Package
	for _, record := range records {
		p, err := gcexportdata.Read(bytes.NewReader(record.ExportData), token.NewFileSet(), imports, record.Path)
		if err != nil {
			return nil, err
		}
		released = append(released, p)
	}
	return released, nil
}
