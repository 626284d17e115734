package shop

tests: "the API alerts while its database is unreachable": {
	workload: "api"
	interval: "15s"
	series: {
		"shop_database_up{pod=\"a\"}": "1 1 0x3 1"
		"shop_database_up{pod=\"b\"}": "1 1 0x3 1"
	}
	alerts: [
		{at: "30s", firing: []},
		{at: "45s", firing: [{name: "DatabaseUnreachable", summary: "2 pods cannot reach the database"}]},
		{at: "90s", firing: []},
	]
}
