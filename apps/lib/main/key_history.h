#pragma once

#include "apps/lib/cli/sorted_rows.h"
#include "apps/lib/main/result_form.h"
#include "apps/lib/main/selection.h"

#include <weir/operators/internal/key_tracer.h>
#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::main_program {

// What is known of the input record that has caused a change.
struct CauseRecord {
  std::string origin = {};  // "FILE:LINE", or "TOPIC:PARTITION@OFFSET"
  std::string json = {};    // its value; empty if the log no longer has it
};

// The changes of one key's rows, and its dropped records, for --why.
//
// Bounds and errors: those of cli::SortedRows. Threading: thread-safe.
class KeyHistory final : public internal::KeyTracer {
 public:
  using Finder = std::function<Result<CauseRecord>(const RecordPlace&)>;
  // Returns false to end the visit.
  using Visitor = std::function<bool(const internal::TraceEvent&, const CauseRecord&)>;

  // `key` is spelled as results print it. Only the events in `times` are kept.
  KeyHistory(std::string key, TimeRange times) : key_(std::move(key)), times_(times) {}

  bool selects(const internal::TracedRows& rows, ByteView key) override;
  void add(const internal::TraceEvent& event) override;

  // Ends the history, and looks up its records while the log exists. Errors: also those of `find`.
  Status close(const Finder& find);
  // After close(): visits the events in the order of processing, and forgets them.
  Status drain(const Visitor& visit);
  // Whether the key has an event at any time.
  bool has_occurred() const;

 private:
  struct Rows {
    internal::TracedRows rows;
    std::vector<ResultForm> forms;  // in which the user may have seen a key
  };

  std::size_t index_of(const internal::TracedRows& rows) WEIR_REQUIRES(mutex_);

  const std::string key_;
  const TimeRange times_;
  mutable Mutex mutex_;
  std::vector<Rows> rows_ WEIR_GUARDED_BY(mutex_);
  cli::SortedRows open_ WEIR_GUARDED_BY(mutex_);
  cli::SortedRows closed_ WEIR_GUARDED_BY(mutex_);  // with their records
  std::uint64_t count_ WEIR_GUARDED_BY(mutex_) = 0;
  Status failure_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::main_program
