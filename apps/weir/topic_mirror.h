#pragma once

#include "apps/weir/commands.h"
#include "apps/weir/mirror_origins.h"
#include "apps/weir/mirror_reader.h"
#include "apps/weir/mirror_tombstones.h"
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
  std::string source_cluster_id;
  std::string target_cluster_id;

  std::string target_name(const std::string& topic) const {
    return options.to_topic.empty() ? topic : options.to_topic;
  }
};

// Copies one topic, starting at the position saved in the target. After an error, close it and
// open a new one. Threading: confined to its owner. Ownership: the context outlives it.
class TopicMirror {
 public:
  // Creates the target topic if necessary. Errors: kUnknownTopic, kInvalidArgument (the topics do
  // not match the saved position, or form a cycle), kOffsetOutOfRange (the source deleted uncopied
  // records).
  static Result<std::unique_ptr<TopicMirror>> open(const MirrorContext& context,
                                                   const std::string& topic);

  // Copies and commits for a fraction of a second, waiting up to `timeout` for the first records.
  // Follows the growth of both topics. Returns the number of records.
  Result<std::uint64_t> step(Duration timeout);
  // Repeats the checks of the source, of the target and for cycles.
  Status refresh();
  // Commits what was written and records the clean stop.
  Status close();

  // Whether everything that the source held when the mirror was opened has been copied.
  bool is_caught_up() const { return reader_->is_caught_up(); }
  std::int64_t total_records() const { return position_.records; }
  // Whether step() failed because tombstones were removed, which reopening does not cure.
  bool missed_tombstones() const { return missed_tombstones_; }

 private:
  explicit TopicMirror(const MirrorContext& context) : context_(context) {}
  Status prepare_target();
  std::string position_key() const { return source_.name + "/" + context_.options.id; }
  Status check_origins();
  Status open_writer(Compression compression);
  Status choose_position();
  Status check_resumed_position(std::int64_t target_offsets,
                                std::optional<internal::HistoryId> history);
  Status check_source(std::optional<internal::HistoryId> history);
  Status check_target();
  Status follow_growth();
  Result<std::uint64_t> copy_and_commit(Duration timeout);
  Status start_reading(std::optional<Timestamp> from_time);
  Result<std::vector<Offset>> start_partitions(std::optional<Timestamp> from_time);
  Status skip_deleted(const TopicPartition& partition, Offset log_start);
  Status check_gap(PartitionId partition, Offset gap);
  Status note_source_ends();
  Result<bool> read(Duration timeout);
  Status copy(PartitionId from, const RecordView& record);
  Error explain_rejection(const Error& error, const RecordView& record) const;
  Status commit();
  void warn(const std::string& message) const;

  const MirrorContext& context_;
  TopicDescription source_;
  TopicDescription target_;
  MirrorPosition position_;
  std::unique_ptr<MirrorOrigins> origins_;
  std::unique_ptr<TombstoneGuard> tombstones_;
  std::unique_ptr<MirrorWriter> writer_;
  std::unique_ptr<MirrorReader> reader_;
  bool may_compress_ = false;  // no codec was chosen, and the writer has none yet
  bool checks_partitioner_ = false;
  bool missed_tombstones_ = false;
  bool warned_of_tombstones_ = false;
};

}  // namespace weir::cli
