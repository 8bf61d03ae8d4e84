#include "tests/cluster/replica/replica_fixture.h"

namespace weir::log::replica_metrics_test {
namespace {

using ReplicaGauges = replica_fixture::ThreeReplicas;

TEST_F(ReplicaGauges, HaveNamesWithoutTheReservedSuffix) {
  create_topic(2);
  elect(1, {1, 2});
  pass(1100);
  struct Gauge {
    std::string name;
    std::string earlier_name;
    double value = 0;
  };
  for (const Gauge& gauge :
       {Gauge{"partitions", "partition_count", 2}, Gauge{"leaders", "leader_count", 2},
        Gauge{"offline_replicas", "offline_replica_count", 0},
        Gauge{"under_min_isr_partitions", "under_min_isr_partition_count", 0},
        Gauge{"at_min_isr_partitions", "at_min_isr_partition_count", 2}}) {
    EXPECT_EQ(metric(1, gauge.name), gauge.value) << gauge.name;
    EXPECT_EQ(metric(1, gauge.earlier_name), gauge.value) << gauge.earlier_name;
  }
}

// As with a quota, the file system still reports free space.
TEST_F(ReplicaGauges, ShowAFullDiskWhileAppendsAreRefusedForSpace) {
  create_topic();
  append(1, "a");
  nodes[1]->files.set_fault([](testing::MemoryFileSystem::Operation operation, const std::string&) {
    return operation != testing::MemoryFileSystem::Operation::kWrite
               ? Status()
               : Status(Error(Errc::kNoSpace, "Disk quota exceeded"));
  });
  EXPECT_EQ(view(1)->append(batch("b")).error().code(), Errc::kNoSpace);
  nodes[1]->files.set_fault(nullptr);
  pass(1100);
  EXPECT_EQ(metric(1, "disk_full"), 1);
  EXPECT_FALSE(nodes[1]->directory->write_status().ok());
  pass(4000);
  EXPECT_EQ(metric(1, "disk_full"), 0);
  EXPECT_TRUE(nodes[1]->directory->write_status().ok());
}

}  // namespace
}  // namespace weir::log::replica_metrics_test
