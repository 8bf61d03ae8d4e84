#pragma once

#include "apps/lib/export/core/dead_letters.h"
#include "apps/lib/export/core/decoded_batch.h"
#include "apps/lib/export/core/moved_key_warning.h"

#include <weir/export/export.h>

#include <optional>
#include <span>

namespace weir::exporting {

// Writes records to a destination, applies the error policy and commits. Its position is always
// directly after the last record that was written or rejected. It borrows its arguments.
class Delivery {
 public:
  Delivery(Backend& log, ExportDestination& destination, const ExportOptions& options,
           ExportProgress& progress);

  // Opens the destination, drops all uncommitted work and returns the stored position.
  Result<std::optional<ExportPosition>> open();
  // Decides after open() whether recorded types apply, and returns ExportPosition::types.
  // Errors: kInvalidConfig if the export began with other types; an outage of the log.
  Result<std::string> choose_types();
  // Requires: open() succeeded, and nothing that was delivered since is ahead of `position`.
  void move_to(ExportPosition position) { position_ = std::move(position); }
  const ExportPosition& position() const { return position_; }
  // Must precede the first deliver() after open() and after the topic has grown.
  void set_growth(const internal::GrownTopic& topic);

  // A block's assignment is its partition. After an error, only commit() and open() may follow.
  Status deliver(std::span<const RecordBlock> blocks);
  // Like deliver(), for the records of a redrive topic that lie before `ends`.
  Status redrive(const std::string& topic, std::span<const RedrivenRecord> records,
                 const std::vector<ExportPosition::Partition>& ends);
  // While it is set, the destination's transaction stays open. open() clears it.
  void defer_commits(bool defers) { defers_commits_ = defers; }
  bool defers_commits() const { return defers_commits_; }
  // Does nothing if the position is the stored one, if commits are deferred, or if the destination
  // has failed since open().
  Status commit();
  // With nothing to commit, it checks from time to time that the destination has kept its position.
  Status commit_if_due();
  const std::optional<ExportPosition>& stored() const { return stored_; }
  bool is_committed() const { return stored_ == position_; }

 private:
  struct Counts {
    std::uint64_t exported = 0;
    std::uint64_t rejected = 0;
  };

  struct Redrive {
    // Requires: `view` is an element of `views`.
    const RedrivenRecord& record_of(const RecordView& view) const {
      return records[static_cast<std::size_t>(&view - views.data())];
    }

    std::string topic;
    std::span<const RedrivenRecord> records;
    std::vector<RecordView> views;
  };

  Status add_redriven(const RedrivenRecord& record, const RecordView& view);
  Status add(PartitionId partition, const RecordView& record);
  Status write_batch();
  Status reject(PartitionId partition, const RecordView& record, const Error& reason);
  void pass(PartitionId partition, const RecordView& record);
  Status check_if_due();
  void count_commit();

  ExportDestination& destination_;
  const ExportOptions& options_;
  ExportProgress& progress_;
  DecodedBatch batch_;
  DeadLetters dead_letters_;
  MovedKeyWarning moved_keys_;
  ExportPosition position_;
  std::optional<ExportPosition> stored_;
  Counts uncommitted_;
  std::optional<Redrive> redrive_;  // during redrive()
  std::optional<MonotonicTime> commit_due_;
  std::optional<MonotonicTime> check_due_;
  bool defers_commits_ = false;
  bool has_failed_ = false;
  bool is_in_doubt_ = false;  // whether position_ was stored by a commit that failed
};

}  // namespace weir::exporting
