#pragma once

#include <weir/operators/dead_letters.h>

#include <cstdint>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>

namespace weir::internal {

// Finds the dead-letter records that a processor has run from its store, without a redriven copy.
// A changelog is read once, and only if a quarantine has such a candidate. If it cannot be read, the
// records count as not redriven, which is safe: the processor drops their copies.
//
// Threading: not thread-safe.
// Bounds:    about 100 bytes for each session that was ever quarantined.
class QuarantineProgress {
 public:
  // `log` outlives it.
  explicit QuarantineProgress(Backend& log) : log_(log) {}

  // Call for every record, in the order of the topic, with the marks of "<topic>.redriven" set.
  bool has_run(const StoredDeadLetter& letter);

 private:
  void read(const std::string& changelog);

  Backend& log_;
  std::unordered_set<std::uint64_t> released_;             // ids that have a marked record
  std::set<std::string> changelogs_;                       // that were read
  std::unordered_map<std::uint64_t, std::uint64_t> next_;  // QuarantineEntry::next by id
};

}  // namespace weir::internal
