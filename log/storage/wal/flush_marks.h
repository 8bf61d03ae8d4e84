#pragma once

#include "log/storage/wal/wal_framer.h"
#include "log/storage/wal/wal_reader.h"

#include <cstddef>
#include <deque>
#include <memory>
#include <ranges>
#include <unordered_map>
#include <unordered_set>
#include <vector>

// A flush mark takes the place of a batch in the write-ahead log once the batch's segment has been
// flushed (docs/internals/formats/wal.md). Nothing here does I/O.

namespace weir::log {

// The entries that are examined together, in their order.
using WalRound = std::ranges::subrange<std::deque<WalQueued>::iterator>;

// The batches of one log in a round.
struct WalRun {
  std::shared_ptr<DurableLog> log;
  std::size_t saved_bytes = 0;  // if marks replace them
};

// Returns the runs that save at least `bytes_min`, in the order of their first entries.
std::vector<WalRun> find_large_runs(const WalRound& round, std::size_t bytes_min);

// Replaces the batches that end at or below the offset up to which their log was flushed. Each mark
// keeps its batch's place, so the order between logs is unchanged. Returns the bytes saved.
std::size_t replace_by_flush_marks(const WalRound& round,
                                   const std::unordered_map<const DurableLog*, Offset>& flushed);

// Removes the marks from `tail` and returns the offset below which they prove the segments flushed;
// 0 if there are none.
Offset take_flush_marks(WalTail& tail);

// The order in which logs are flushed: by name rather than by address, so that a seeded simulation
// repeats.
std::vector<std::shared_ptr<DurableLog>> in_name_order(
    const std::unordered_set<std::shared_ptr<DurableLog>>& logs);

}  // namespace weir::log
