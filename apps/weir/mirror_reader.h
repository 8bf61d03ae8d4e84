#pragma once

#include "apps/weir/mirror_position.h"

#include <weir/runtime/internal/growth_source.h>

#include <deque>
#include <functional>
#include <memory>

namespace weir::cli {

// Reads the committed records of a topic from a mirror position, each key's records in order.
// Buffers at most one poll per partition. Threading: confined to its owner.
class MirrorReader {
 public:
  struct Options {
    // Merge the partitions by timestamp, so that repartitioning does not make records late.
    bool merges = false;
    bool follows = false;                  // read past the ends
    std::int32_t known_partitions = 0;     // as in GrowthGateOptions
    std::int32_t first_added = INT32_MAX;  // the partitions from here on continue keys of others
    // Called with the first missing offset of a fetched block, if an earlier block had records or
    // the partition was added. An error discards the block and is returned by read().
    std::function<Status(PartitionId, Offset)> check_gap;
  };
  using Take = std::function<Status(PartitionId, const RecordView&)>;

  // Requires: `from` and `ends` have one entry for each partition.
  static Result<std::unique_ptr<MirrorReader>> open(
      Backend& log, const std::string& topic, const std::vector<MirrorPosition::Partition>& from,
      std::vector<Offset> ends, Options options);

  // Polls once and passes records to `take`. A record that `take` rejects stays unread. Returns
  // whether anything arrived. Errors: those of `take` and the log; kTimedOut if nothing arrives for
  // a minute before the ends are reached.
  Result<bool> read(Duration timeout, const Take& take);
  // Whether every partition was read up to its end.
  bool is_caught_up() const;
  // Whether an added partition waits for earlier records of its keys.
  bool holds_partitions() const { return source_->holds_partitions(); }
  // The position after the records that `take` accepted.
  std::vector<MirrorPosition::Partition> positions() const;

 private:
  struct Input {
    MirrorPosition::Partition position;  // before `blocks`
    Offset end;
    std::deque<RecordBlock> blocks = {};
    std::size_t taken = 0;  // records of the first block

    const RecordView& head() const { return blocks.front().records[taken]; }
    bool needs_block() const { return blocks.empty() && position.next < end; }
    Offset finished() const { return blocks.empty() ? position.next : head().offset; }
    MirrorPosition::Partition current() const;
    std::optional<Offset> gap_in(const RecordBlock& next) const;
    void drop_finished_blocks();
  };

  MirrorReader(std::string topic, Options options)
      : topic_(std::move(topic)), options_(std::move(options)) {}
  bool is_awaited(std::uint32_t index) const;
  Status buffer(RecordBlock block);
  Status deliver(const Take& take);
  void pause_or_resume();

  const std::string topic_;
  const Options options_;
  std::unique_ptr<internal::GrowthSource> source_;
  std::vector<Input> inputs_;
  MonotonicTime last_arrival_ = system_clock().monotonic();
};

}  // namespace weir::cli
