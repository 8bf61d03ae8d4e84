#pragma once

#include "tests/streams_cases/functions.h"
#include "tests/streams_cases/topologies.h"

#include <chrono>
#include <string>
#include <string_view>

namespace weir::streams_cases {

// Calls `use` with the handle for a store of `kind`: none, rocksdb, memory or versioned:HISTORY.
template <class V, class Use>
auto with_table_store(const std::string& kind, std::string_view name, Use use)
    -> Result<decltype(use(KvStore<Text, V>{}))> {
  constexpr std::string_view kVersioned = "versioned:";
  if (kind.starts_with(kVersioned)) {
    const std::chrono::milliseconds history(std::stoll(kind.substr(kVersioned.size())));
    return use(VersionedStore<Text, V>{name, history});
  }
  if (kind != "none" && kind != "rocksdb" && kind != "memory") {
    return unknown("store '" + kind + "'");
  }
  return use(KvStore<Text, V>{kind == "none" ? "" : name});
}

template <class V>
Result<Table<Text, std::optional<V>>> source_table(StreamBuilder& builder, std::string_view topic,
                                                   const std::string& kind, std::string_view name) {
  return with_table_store<V>(kind, name, [&](auto store) {
    return builder.table_from(Topic<MaybeText, V>{topic}, store);
  });
}

}  // namespace weir::streams_cases
