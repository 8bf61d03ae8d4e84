#include "apps/lib/main/spool_merge.h"

#include "apps/cli/sorted_rows.h"

#include <algorithm>
#include <tuple>
#include <vector>

namespace weir::main_program {
namespace {

struct SpoolRun {
  Offset next;
  Offset end;
  RecordBlock block = {};
  std::vector<internal::ExactTime> times = {};
  std::size_t index = 0;  // of `next` in both

  Status load(Spool& records) {
    block.records.clear();
    times.clear();
    index = 0;
    return records.read(next, block, &times).status();
  }
};

}  // namespace

std::size_t spool_runs_max() {
  constexpr std::size_t kRunBytes = 512U << 10U;  // a chunk, and views of its smallest records
  return std::max<std::size_t>(cli::sort_buffer_bytes() / kRunBytes, 1);
}

Status merge_spool_runs(
    Spool records, std::span<const Offset> breaks,
    const std::function<Status(const RecordView&, internal::ExactTime)>& visit) {
  std::vector<SpoolRun> runs(breaks.size() + 1);
  std::vector<SpoolRun*> heap;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    runs[i] = {i == 0 ? Offset(0) : breaks[i - 1], i < breaks.size() ? breaks[i] : records.end()};
    if (runs[i].next < runs[i].end) {
      WEIR_TRY(heap.emplace_back(&runs[i])->load(records));
    }
  }
  const auto follows = [](const SpoolRun* a, const SpoolRun* b) {
    return std::tie(a->times[a->index], a->next) > std::tie(b->times[b->index], b->next);
  };
  for (std::ranges::make_heap(heap, follows); !heap.empty();) {
    std::ranges::pop_heap(heap, follows);
    SpoolRun& run = *heap.back();
    WEIR_TRY(visit(run.block.records[run.index], run.times[run.index]));
    run.next = run.next.next();
    if (run.next == run.end) {
      heap.pop_back();
      continue;
    }
    if (++run.index == run.times.size()) {
      records.drop_before(std::ranges::min(heap, {}, &SpoolRun::next)->next);
      WEIR_TRY(run.load(records));
    }
    std::ranges::push_heap(heap, follows);
  }
  return {};
}

}  // namespace weir::main_program
