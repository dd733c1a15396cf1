package agent

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
)

// A node that starts with another cluster.name at a new address sets its state aside, and takes it back under the
// former name (keepname.go). The names of those files end with a hash of that cluster's name, so that status can offer
// this remedy after a restart too, and does not offer it for a file that was damaged.

func clusterSuffix(cluster string) string {
	return fmt.Sprintf(".cluster-%08x", crc32.ChecksumIEEE([]byte(cluster)))
}

// formerClusters returns the other clusters in which this node has run, and whose state it can take back.
func (l *lineage) formerClusters() (clusters []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, was := range slices.Concat(l.now.Displaced...) {
		if was.Node == l.self.Node && was.Cluster != l.self.Cluster && !slices.Contains(clusters, was.Cluster) {
			clusters = append(clusters, was.Cluster)
		}
	}
	return clusters
}

// formerClusterSuffix returns the end of the name of a set-aside file with that owner, which is usually empty.
func (l *lineage) formerClusterSuffix(owner storeHeader) string {
	if !slices.Contains(l.formerClusters(), owner.Cluster) {
		return ""
	}
	return clusterSuffix(owner.Cluster)
}

// restoreAdvice returns the remedy that precedes the others in state_lost, or "" if no cluster name restores the file.
func (f *stateFile) restoreAdvice() string {
	if f.lineage == nil {
		return ""
	}
	var names []string
	for _, cluster := range f.lineage.formerClusters() {
		asides, _ := fs.Glob(os.DirFS(f.dir.path), f.name+".corrupt-*"+clusterSuffix(cluster)) // only a bad pattern fails
		if len(asides) > 0 {
			names = append(names, strconv.Quote(cluster))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("they belong to the former cluster %s: to get them back, set cluster.name to that and restart "+
		"the agent. Otherwise, ", strings.Join(names, " or "))
}
