#include "operators/commit/redriven_letters.h"

#include <chrono>
#include <memory>
#include <vector>

namespace weir::internal {
namespace {

constexpr Duration kRangePoll = std::chrono::milliseconds(100);
constexpr int kEmptyPollsPerCheck = 10;

Status take_below(const RecordBlock& block, Offset end,
                  const std::function<Status(const RecordView&)>& take) {
  for (const RecordView& record : block.records) {
    if (record.offset < end) {
      WEIR_TRY(take(record));
    }
  }
  return {};
}

}  // namespace

Status read_range(Backend& log, const TopicPartition& partition, Offset from, Offset end,
                  const std::function<Status(const RecordView&)>& take) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSource> source,
                  log.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, from));
  for (int empty_polls = 0; source->position(0) < end;) {
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source->poll(kRangePoll));
    empty_polls = blocks.empty() ? empty_polls + 1 : 0;
    if (empty_polls == kEmptyPollsPerCheck) {
      // A remote source hides an outage. This query fails after default.api.timeout.ms.
      WEIR_TRY(log.admin().offsets(partition).status());
      empty_polls = 0;
    }
    for (const RecordBlock& block : blocks) {
      if (!block.status.ok()) {
        return Error(block.status.error()).with_context("read " + partition.to_string());
      }
      WEIR_TRY(take_below(block, end, take));
    }
  }
  return {};
}

}  // namespace weir::internal
