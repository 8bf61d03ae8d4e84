#pragma once

#include <weir/operators/store_rows.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/result.h>
#include <weir/state/store_schema.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir {

// Reads a store of an application from outside, beside a running owner too: the last whole
// checkpoint of each partition plus the changelog records that were committed at open().
//
// Threading: confined to one thread at a time.
// Cost:      open() is cheap; get() and scan() read the tail of the changelog once and keep its
//            latest values in memory.
class StoreReader {
 public:
  struct Options {
    std::string state_dir;  // as AppOptions::state_dir
    std::string application_id;
    // A store, lanes with state, or "<topic>/<name>" for a value of a SessionProcessor, whose group
    // is then the application id.
    std::string store;
  };
  // `log` and `files` outlive the reader.
  // Errors: kNotFound (no such application or store; names those that there are), kCorrupt, kIo.
  static Result<std::unique_ptr<StoreReader>> open(Backend& log, FileSystem& files,
                                                   const Options& options);
  ~StoreReader();

  // Names of the serdes that the application recorded ("string", "long").
  const std::string& key_serde() const;
  const std::string& value_serde() const;
  // The types for <weir/state/serde_text.h>.
  std::string key_layout() const;
  std::string value_layout() const;
  const state::StoreSchema& schema() const;

  struct Row {
    std::string key;
    std::string value;
    Timestamp timestamp = kNoTimestamp;
  };
  Result<std::optional<Row>> get(ByteView key);
  // [from, to) in order of the key's bytes, all partitions merged; `row` returns false to stop.
  Status scan(ByteView from, std::optional<ByteView> to,
              const std::function<bool(const Row&)>& row);
  // The same in the order of the key type: numeric keys are ordered by value.
  Status range(ByteView from, std::optional<ByteView> to,
               const std::function<bool(const Row&)>& row);

  // Replaces the three functions above if schema().is_timed(). Rows come in time order.
  using TimedRow = TimedStoreRow<std::string, std::string>;
  Status scan_timed(const TimedQuery& query, const std::function<bool(const TimedRow&)>& row);

 private:
  class Impl;
  explicit StoreReader(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace weir
