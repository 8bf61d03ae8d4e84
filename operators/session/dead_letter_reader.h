#pragma once

#include <weir/operators/dead_letters.h>

#include <functional>
#include <string>

namespace weir::internal {

bool has_quarantine_ticket(const StoredDeadLetter& letter);
// The time that the record had when it failed. The topic may have the time of the write instead.
Timestamp original_timestamp(const StoredDeadLetter& letter);

// As read_dead_letters(). It calls `before_record` also for records that do not match.
Status scan_dead_letters(Backend& log, const std::string& topic, const DeadLetterFilter& filter,
                         const TakeDeadLetter& take, const std::function<Status()>& before_record);

}  // namespace weir::internal
