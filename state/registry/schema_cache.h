#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/state/schemas/schema_registry.h>

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace weir::registry_client {

// Remembers schemas and kNotFound answers, and runs one fetch per key at a time.
// Threading: thread-safe. A caller whose key is being fetched waits for that result.
// Bounds: `bytes_max`, above which the least recently used entries are dropped.
class SchemaCache {
 public:
  static constexpr Duration kForever = Duration::max();
  struct Lifetimes {
    Duration found = kForever;
    Duration missing{};
  };
  using Fetch = std::function<Result<SchemaHandle>()>;

  SchemaCache(std::size_t bytes_max, const Clock& clock) : bytes_max_(bytes_max), clock_(clock) {}

  Result<SchemaHandle> get(const std::string& key, Lifetimes lifetimes, const Fetch& fetch);
  // Drops what a registration can outdate, including the results of the fetches that are running.
  void forget_changeable();

 private:
  struct Entry {
    std::string key;
    Result<SchemaHandle> result;
    MonotonicTime expiry;
    std::size_t bytes;
    bool is_changeable;
  };
  struct Flight {
    std::optional<Result<SchemaHandle>> result;
    bool is_outdated = false;
  };
  using Entries = std::list<Entry>;

  std::optional<Result<SchemaHandle>> find(const std::string& key) WEIR_REQUIRES(mutex_);
  void insert(const std::string& key, const Result<SchemaHandle>& result, Lifetimes lifetimes)
      WEIR_REQUIRES(mutex_);
  Entries::iterator erase(Entries::iterator entry) WEIR_REQUIRES(mutex_);

  const std::size_t bytes_max_;
  const Clock& clock_;
  Mutex mutex_;
  CondVar fetched_;
  Entries entries_ WEIR_GUARDED_BY(mutex_);  // the most recently used first
  std::map<std::string_view, Entries::iterator> index_ WEIR_GUARDED_BY(mutex_);
  std::size_t bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  // Shared with the callers that wait.
  std::map<std::string, std::shared_ptr<Flight>> flights_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::registry_client
