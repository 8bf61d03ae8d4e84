#pragma once

#include "apps/weir/commands.h"
#include "apps/weir/mirror_reader.h"
#include "apps/weir/mirror_writer.h"

namespace weir::cli {

// What the topics of one `weir mirror` command share.
struct MirrorContext {
  Backend& source;
  Backend& target;
  const MirrorOptions& options;
  TopicConfig config;
  Compression compression;
  std::optional<Timestamp> from_time;
  bool quiet = false;

  std::string target_name(const std::string& topic) const {
    return options.to_topic.empty() ? topic : options.to_topic;
  }
};

// Copies one topic, starting at the position saved in the target. After an error, close it and
// open a new one. Threading: confined to its owner. Ownership: the context outlives it.
class TopicMirror {
 public:
  // Creates the target topic if necessary. Errors: kUnknownTopic, kInvalidArgument (the topics do
  // not match the saved position), kOffsetOutOfRange (the source deleted uncopied records).
  static Result<std::unique_ptr<TopicMirror>> open(const MirrorContext& context,
                                                   const std::string& topic);

  // Copies and commits for a fraction of a second, waiting up to `timeout` for the first records.
  // Returns the number of records.
  Result<std::uint64_t> step(Duration timeout);
  // Starts copying partitions that were added to the source.
  Status refresh();
  // Commits what was written and records the clean stop.
  Status close();

  // Whether everything that the source held when the mirror was opened has been copied.
  bool is_caught_up() const { return reader_->is_caught_up(); }
  std::int64_t total_records() const { return position_.records; }

 private:
  explicit TopicMirror(const MirrorContext& context) : context_(context) {}
  Status prepare_target();
  Status choose_position(const std::string& key);
  Status check_resumed_position(std::int64_t target_offsets);
  Status start_reading(std::optional<Timestamp> from_time);
  Status skip_deleted(const TopicPartition& partition, Offset log_start);
  Status copy(PartitionId from, const RecordView& record);
  Status commit();
  void warn(const std::string& message) const;

  const MirrorContext& context_;
  TopicDescription source_;
  TopicDescription target_;
  MirrorPosition position_;
  std::unique_ptr<MirrorWriter> writer_;
  std::unique_ptr<MirrorReader> reader_;
};

}  // namespace weir::cli
