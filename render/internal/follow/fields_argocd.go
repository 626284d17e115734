package follow

var applicationFields = fieldTable{
	"destination": fieldTable{"name": followed, "namespace": followed, "server": followed},
	"project":     followed, // in the build environment
	"source":      sourceFields,
	"sources":     sourceFields,
	"sourceHydrator": fieldTable{
		"drySource": drySourceFields,
		// These name the branches that hold the output of drySource.
		"hydrateTo":  noEffect,
		"syncSource": noEffect,
	},

	"ignoreDifferences":    noEffect,
	"info":                 noEffect,
	"revisionHistoryLimit": noEffect,
	"syncPolicy":           noEffect,
}

var drySourceFields = fieldTable{
	"path":           followed,
	"repoURL":        followed,
	"targetRevision": followed,
	"directory":      directoryFields,
	"helm":           helmFields,
	"kustomize":      kustomizeFields,
	"plugin":         reportedByResolver,
}

var sourceFields = drySourceFields.with(fieldTable{
	"chart":     followed,
	"ref":       followed,
	"name":      noEffect,
	"tagPrefix": reportedByResolver, // with the range of tags that it applies to
})

var directoryFields = fieldTable{
	"disableExtensionFilter": followed,
	"exclude":                followed,
	"include":                followed,
	"recurse":                followed,
	"jsonnet": fieldTable{
		"extVars": fieldTable{"code": followed, "name": followed, "value": followed},
		"tlas":    fieldTable{"code": followed, "name": followed, "value": followed},
		"libs":    followed,
	},
}

var helmFields = fieldTable{
	"apiVersions":             followed,
	"ignoreMissingValueFiles": followed,
	"kubeVersion":             followed,
	"namespace":               followed,
	"releaseName":             followed,
	"skipCrds":                followed,
	"skipSchemaValidation":    followed,
	"valueFiles":              followed,
	"values":                  followed,
	"valuesObject":            followed,
	"fileParameters":          fieldTable{"name": followed, "path": followed},
	"parameters":              fieldTable{"forceString": followed, "name": followed, "value": followed},

	"passCredentials": noEffect,
	"skipTests":       noEffect, // Argo CD never deploys a chart's tests
	"version":         noEffect, // Argo CD has one helm
}

var kustomizeFields = fieldTable{
	"apiVersions":               followed,
	"commonAnnotations":         followed,
	"commonAnnotationsEnvsubst": followed,
	"commonLabels":              followed,
	"components":                followed,
	"forceCommonAnnotations":    followed,
	"forceCommonLabels":         followed,
	"ignoreMissingComponents":   followed,
	"images":                    followed,
	"kubeVersion":               followed,
	"labelIncludeTemplates":     followed,
	"labelWithoutSelector":      followed,
	"namePrefix":                followed,
	"nameSuffix":                followed,
	"namespace":                 followed,
	"patches":                   passedOn,
	"replicas":                  fieldTable{"count": followed, "name": followed},

	"version": reported("Writ's own kustomize builds it, with the default build options"),
}

var applicationSetFields = fieldTable{
	"generators": generatorFields.with(fieldTable{
		"matrix": matrixFields,
		"merge":  matrixFields.with(fieldTable{"mergeKeys": followed}),
	}),
	"goTemplate":        followed,
	"goTemplateOptions": followed,
	"templatePatch":     followed,
	"template":          passedOn,
	"syncPolicy":        fieldTable{"applicationsSync": noEffect, "preserveResourcesOnDeletion": followed},

	"applyNestedSelectors":         noEffect, // they are always applied
	"ignoreApplicationDifferences": noEffect,
	"preservedFields":              noEffect,
	"strategy":                     noEffect,
}

var matrixFields = fieldTable{
	"generators": generatorFields.with(fieldTable{"matrix": followed, "merge": followed}),
	"template":   passedOn,
}

var generatorFields = fieldTable{
	"clusters": fieldTable{"flatList": followed, "selector": selectorFields, "template": passedOn, "values": followed},
	"git": fieldTable{
		"directories":         fieldTable{"exclude": followed, "path": followed},
		"files":               fieldTable{"exclude": followed, "path": followed},
		"pathParamPrefix":     followed,
		"repoURL":             followed,
		"revision":            followed,
		"values":              followed,
		"template":            passedOn,
		"requeueAfterSeconds": noEffect,
	},
	"list":     fieldTable{"elements": followed, "elementsYaml": followed, "template": passedOn},
	"selector": selectorFields,

	"clusterDecisionResource": reportedByResolver,
	"plugin":                  reportedByResolver,
	"pullRequest":             reportedByResolver,
	"scmProvider":             reportedByResolver,
}

var selectorFields = fieldTable{
	"matchExpressions": fieldTable{"key": followed, "operator": followed, "values": followed},
	"matchLabels":      followed,
}
