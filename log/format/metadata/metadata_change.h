#pragma once

#include "log/format/metadata/metadata_delta.h"

#include <span>
#include <vector>

// Pure functions that tell what records, or a snapshot, do to an image.

namespace weir::log {

// What one node must do to its disk before a change takes effect.
struct StorageChange {
  struct Replica {
    TopicPartition name;
    Uuid topic_id;
    bool may_return = false;  // the topic still exists
  };
  std::vector<Replica> removed;
  std::vector<TopicImage> reconfigured;  // existing topics, with their new settings
  // Recovery depends on the change: it also covers new topics, replicas and settings.
  bool must_be_recorded = false;
};

// Whether the records of a batch may remove a replica or change an existing topic's settings.
bool may_disturb_logs(std::span<const MetadataRecord> records);

// `before` does not have the records yet. Requires: they are one batch if may_disturb_logs().
StorageChange storage_change_of(const MetadataImage& before,
                                std::span<const MetadataRecord> records, NodeId node);
StorageChange storage_change_of(const MetadataImage& before, const MetadataImage& after,
                                NodeId node);

std::vector<MetadataDelta::Removed> removed_topics(const MetadataImage& before,
                                                   std::span<const MetadataRecord> records);
// Sets `changed` and `brokers`. Its cost depends on the records, not on the size of the image.
void describe_changes(const MetadataImage& after, std::span<const MetadataRecord> records,
                      MetadataDelta& delta);
// Without `end`.
MetadataDelta delta_between(const MetadataImage& before, const MetadataImage& after);

}  // namespace weir::log
