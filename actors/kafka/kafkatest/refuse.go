// Package kafkatest is for Parlor's own use: it makes the brokers of package kfake refuse requests,
// for tests.
package kafkatest

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RefuseProduced makes the brokers refuse all records that are written, with
// kerr.TopicAuthorizationFailed, until allow is called.
func RefuseProduced(brokers *kfake.Cluster) (allow func()) {
	return refuse(brokers, kmsg.Produce, kerr.TopicAuthorizationFailed).Remove
}

// RefuseCommits makes the brokers refuse all commits of offsets, with
// kerr.GroupAuthorizationFailed, until allow is called.
func RefuseCommits(brokers *kfake.Cluster) (allow func()) {
	return refuse(brokers, kmsg.OffsetCommit, kerr.GroupAuthorizationFailed).Remove
}

// RefuseFetches makes the brokers refuse to read from any partition, with
// kerr.TopicAuthorizationFailed, until allow is called. The function refused returns how many
// requests they have refused.
func RefuseFetches(brokers *kfake.Cluster) (allow func(), refused func() int) {
	fault := refuse(brokers, kmsg.Fetch, kerr.TopicAuthorizationFailed)
	return fault.Remove, fault.Hits
}

// RefuseProducers makes the brokers refuse to give out producer ids, with
// kerr.ClusterAuthorizationFailed, until allow is called.
func RefuseProducers(brokers *kfake.Cluster) (allow func()) {
	return refuse(brokers, kmsg.InitProducerID, kerr.ClusterAuthorizationFailed).Remove
}

// refuse makes the brokers refuse all requests of one type until the fault is removed.
func refuse(brokers *kfake.Cluster, request kmsg.Key, err *kerr.Error) *kfake.FaultHandle {
	return brokers.Fault(kfake.Fault{Keys: []kmsg.Key{request}, Err: err, Count: -1})
}
