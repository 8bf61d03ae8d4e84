#pragma once

#include <weir/operators/internal/join_plan.h>
#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/processor_host.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace weir {

namespace internal {
// The task fails if there is no such global store or it cannot be read.
std::optional<std::string> read_global_store(ProcessorCore& core, std::string_view name,
                                             ByteView key);
}  // namespace internal

// A table of which every instance holds all partitions, so that a stream can look up any key
// without a repartition. It is loaded by App::start() and then updated independently of stream time.
template <class K, class V>
class GlobalTable {
 public:
  explicit GlobalTable(internal::GlobalTableHandle handle) : handle_(std::move(handle)) {}

  // Names the operator and its source (by default "<name>-source") in describe().
  GlobalTable named(std::string_view name, std::string_view source_name = {}) const {
    internal::name_global_table(handle_, name, source_name);
    return *this;
  }

 private:
  template <class, class>
  friend class Stream;

  internal::GlobalTableHandle handle_;
};

// A processor's read-only view of a global table. Valid as long as the processor.
template <class K, class V>
class GlobalStoreView {
 public:
  GlobalStoreView(internal::ProcessorCore& core, std::string_view name)
      : core_(&core), name_(name) {}

  std::optional<V> get(const K& key) const {
    std::string key_bytes;
    Serde<K>::write(key, key_bytes);
    std::optional<V> value;
    if (const auto bytes = internal::read_global_store(*core_, name_, key_bytes)) {
      internal::decode_own<V>(ByteView(*bytes), value, core_->site().task, "value in global store");
    }
    return value;
  }

 private:
  internal::ProcessorCore* core_;
  std::string_view name_;
};

}  // namespace weir
