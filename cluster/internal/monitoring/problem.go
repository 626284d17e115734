package monitoring

// The alerts that the monitoring raises about itself, besides alerting.AlertRuleFailed.
// 'make docs' copies their comments to the manual.
const (
	// alertSeriesDropped means that some metrics are not recorded, because there are too many series.
	alertSeriesDropped = "SeriesDropped"
	// alertNodeNotMeasured means that a node reports only some of its metrics, so alerts that need
	// the other metrics cannot fire.
	alertNodeNotMeasured = "NodeNotMeasured"
	// alertHistoryNotSaved means that the server could not write the history of metrics to its disk.
	alertHistoryNotSaved = "HistoryNotSaved"
	// alertDeliveryFailed means that an Alertmanager, a webhook or the heartbeat's receiver does not
	// accept the server's requests.
	alertDeliveryFailed = "DeliveryFailed"
)
