package follow

import (
	"regexp"
	"strings"

	"github.com/writ-dev/writ/lang"
)

// The kinds that Flux's entry points refer to.
var (
	gitRepository     = kind{sourceGroup, "GitRepository"}
	ociRepository     = kind{sourceGroup, "OCIRepository"}
	bucket            = kind{sourceGroup, "Bucket"}
	helmRepository    = kind{sourceGroup, "HelmRepository"}
	helmChart         = kind{sourceGroup, "HelmChart"}
	externalArtifact  = kind{sourceGroup, "ExternalArtifact"}
	artifactGenerator = kind{"source.extensions.fluxcd.io", "ArtifactGenerator"}
)

var fluxReferenceFields = fieldTable{
	"kind":       followed,
	"name":       followed,
	"namespace":  followed,
	"apiVersion": noEffect,
}

var fluxPatchFields = fieldTable{
	"images":                passedOn,
	"patches":               passedOn,
	"patchesJson6902":       passedOn,
	"patchesStrategicMerge": passedOn,
}

var fluxEntryFields = fieldTable{
	"commonMetadata": passedOn,
	"dependsOn": fieldTable{
		"name":      followed,
		"namespace": followed,
		"readyExpr": noEffect,
	},
	"kubeConfig": fieldTable{
		"configMapRef": fieldTable{"name": followed},
		"secretRef": fieldTable{
			"name": followed,
			"key":  noEffect,
		},
	},

	"healthCheckExprs":   noEffect,
	"interval":           noEffect,
	"serviceAccountName": noEffect,
	"suspend":            noEffect,
	"timeout":            noEffect,
}

var kustomizationFields = fluxEntryFields.with(fluxPatchFields).with(fieldTable{
	"buildMetadata":           followed,
	"components":              followed,
	"ignoreMissingComponents": followed,
	"namePrefix":              followed,
	"nameSuffix":              followed,
	"path":                    followed,
	"targetNamespace":         followed,
	"sourceRef":               fluxReferenceFields,
	"decryption": fieldTable{
		"provider":           followed,
		"secretRef":          noEffect,
		"serviceAccountName": noEffect,
	},
	"postBuild": fieldTable{
		"substitute":         followed,
		"substituteStrategy": followed,
		"substituteFrom":     fieldTable{"kind": followed, "name": followed, "optional": followed},
	},

	"deletionPolicy": noEffect,
	"force":          noEffect,
	"healthChecks":   noEffect,
	"ignore":         noEffect,
	"prune":          noEffect,
	"retryInterval":  noEffect,
	"validation":     noEffect,
	"wait":           noEffect,
})

var helmReleaseFields = fluxEntryFields.with(fieldTable{
	"postRenderStrategy": followed,
	"releaseName":        followed,
	"targetNamespace":    followed,
	"values":             passedOn,
	"chartRef":           fluxReferenceFields,
	"chart": fieldTable{
		"spec":     chartTemplateFields,
		"metadata": noEffect,
	},
	"postRenderers": fieldTable{
		"kustomize": fluxPatchFields,
	},
	"valuesFrom": fieldTable{
		"kind":       followed,
		"literal":    followed,
		"name":       followed,
		"optional":   followed,
		"targetPath": followed,
		"valuesKey":  followed,
	},
	"install": helmDeployFields.with(fieldTable{
		"skipCRDs":        followed,
		"createNamespace": noEffect,
		"replace":         noEffect,
	}),
	"upgrade": helmDeployFields.with(fieldTable{
		"preserveValues":          reported("the chart is rendered without the values of earlier releases"),
		"chartNameChangeStrategy": noEffect,
		"cleanupOnFail":           noEffect,
		"force":                   noEffect,
	}),
	"rollback": helmActionFields.with(fieldTable{
		"cleanupOnFail":      noEffect,
		"disableWaitForJobs": noEffect,
		"force":              noEffect,
		"recreate":           noEffect,
		"serverSideApply":    noEffect,
	}),
	"uninstall": helmActionFields.with(fieldTable{
		"deletionPropagation": noEffect,
		"keepHistory":         noEffect,
	}),
	"test": fieldTable{
		"enable":         followed,
		"filters":        fieldTable{"exclude": followed, "name": followed},
		"ignoreFailures": noEffect,
		"timeout":        noEffect,
	},

	"driftDetection":   noEffect,
	"maxHistory":       noEffect,
	"persistentClient": noEffect,
	"storageNamespace": noEffect,
	"waitStrategy":     noEffect,
})

var helmActionFields = fieldTable{
	"disableHooks": followed,
	"disableWait":  noEffect,
	"timeout":      noEffect,
}

var helmDeployFields = helmActionFields.with(fieldTable{
	"crds":                    followed,
	"disableSchemaValidation": followed,

	"disableOpenAPIValidation": noEffect,
	"disableTakeOwnership":     noEffect,
	"disableWaitForJobs":       noEffect,
	"remediation":              noEffect,
	"serverSideApply":          noEffect,
	"strategy":                 noEffect,
})

var chartTemplateFields = fieldTable{
	"chart":                    followed,
	"ignoreMissingValuesFiles": followed,
	"reconcileStrategy":        followed,
	"valuesFile":               followed,
	"valuesFiles":              followed,
	"version":                  followed,
	"sourceRef":                fluxReferenceFields,
	"interval":                 noEffect,
	"verify":                   noEffect,
}

var helmChartFields = chartTemplateFields.with(fieldTable{
	"sourceRef": fieldTable{
		"kind":       followed,
		"name":       followed,
		"apiVersion": noEffect,
	},
	"accessFrom": noEffect,
	"suspend":    noEffect,
})

var fluxSourceFields = fieldTable{
	"interval":  noEffect,
	"provider":  noEffect,
	"secretRef": noEffect,
	"suspend":   noEffect,
	"timeout":   noEffect,
}

var helmRepositoryFields = fluxSourceFields.with(fieldTable{
	"url": followed,

	"accessFrom":      noEffect,
	"certSecretRef":   noEffect,
	"insecure":        noEffect,
	"passCredentials": noEffect,
	"type":            noEffect,
})

var gitRepositoryFields = fluxSourceFields.with(fieldTable{
	"ignore":            followed,
	"recurseSubmodules": followed,
	"sparseCheckout":    followed,
	"url":               followed,
	"include":           reportedByResolver,
	"ref": fieldTable{
		"branch": followed,
		"name":   followed,
		"commit": reportedByResolver,
		"semver": reportedByResolver,
		"tag":    reportedByResolver,
	},

	"accessFrom":         noEffect,
	"gitImplementation":  noEffect,
	"proxySecretRef":     noEffect,
	"serviceAccountName": noEffect,
	"verify":             noEffect,
})

var ociRepositoryFields = fluxSourceFields.with(fieldTable{
	"url":    followed,
	"ignore": reported("the chart is rendered with all its files"),
	"ref": fieldTable{
		"digest":       followed,
		"semver":       followed,
		"tag":          followed,
		"semverFilter": reported("the version is chosen among all tags"),
	},

	"certSecretRef":      noEffect,
	"insecure":           noEffect,
	"layerSelector":      noEffect,
	"proxySecretRef":     noEffect,
	"serviceAccountName": noEffect,
	"verify":             noEffect,
})

var bucketFields = fluxSourceFields.with(fieldTable{
	"ignore":     followed,
	"bucketName": reportedByResolver,
	"endpoint":   reportedByResolver,
	"prefix":     reportedByResolver,

	"accessFrom":         noEffect,
	"certSecretRef":      noEffect,
	"insecure":           noEffect,
	"proxySecretRef":     noEffect,
	"region":             noEffect,
	"serviceAccountName": noEffect,
	"sts":                noEffect,
})

var externalArtifactFields = fieldTable{
	"sourceRef": noEffect,
}

var artifactGeneratorFields = fieldTable{
	"sources":     fieldTable{"alias": followed, "kind": followed, "name": followed, "namespace": followed},
	"pathPattern": reported("only the artifacts with fixed names are built"),
	"artifacts": fieldTable{
		"name":           followed,
		"copy":           fieldTable{"exclude": followed, "from": followed, "to": followed, "strategy": reportedByResolver},
		"originRevision": noEffect,
		"revision":       noEffect,
	},
	"commonMetadata": noEffect,
}

var fluxInstanceFields = fieldTable{
	"sync": fieldTable{
		"kind": followed,
		"name": followed,
		"path": followed,

		"interval":   noEffect,
		"provider":   noEffect,
		"pullSecret": noEffect,
		"ref":        noEffect,
		"url":        noEffect,
	},
	"kustomize": fieldTable{
		"patches": syncPatches{},
	},

	"cluster":          noEffect,
	"commonMetadata":   noEffect,
	"components":       noEffect,
	"distribution":     noEffect,
	"migrateResources": noEffect,
	"sharding":         noEffect,
	"storage":          noEffect,
	"wait":             noEffect,
}

// syncPatches is the rule of a FluxInstance's patches. Most configure the controllers,
// which are not built. It reports those that name a build option of the generated
// Kustomization or GitRepository.
type syncPatches struct{}

var patchedField = regexp.MustCompile(`/spec/(\w+)|(\w+)"?:`)

func (syncPatches) report(r *resolution, path string, v lang.Value) {
	tables := map[string]fieldTable{kustomization.name: kustomizationFields, gitRepository.name: gitRepositoryFields}
	for i, p := range v.Items {
		target := p.Get("target", "kind").Text
		text := p.Get("patch").Text
		for _, m := range patchedField.FindAllStringSubmatch(text, -1) {
			name := m[1] + m[2]
			isOperand := m[2] == "path" && strings.Contains(text, "/spec/")
			rule := tables[target][name]
			if rule != nil && rule != noEffect && name != "decryption" && !isOperand {
				reported("the "+target+" is used without this change to "+name).report(r, lang.JoinIndex(path, i), p)
				break
			}
		}
	}
}
