#pragma once

#include <weir/operators/dead_letters.h>

#include <cstdint>
#include <functional>
#include <string>

namespace weir::internal {

using LetterTest = std::function<bool(const StoredDeadLetter&)>;

// The letters that pass `filter` and that no quarantine holds, so that a mark alone gives them up.
LetterTest outside_quarantine(DeadLetterFilter filter);

// Marks the pending letters of `topic` that pass `is_obsolete` as discarded, and sends nothing.
Status retire_dead_letters(Backend& log, const std::string& topic, const LetterTest& is_obsolete);
// How many that would be.
Result<std::uint64_t> count_pending_letters(Backend& log, const std::string& topic,
                                            const LetterTest& is_obsolete);

}  // namespace weir::internal
