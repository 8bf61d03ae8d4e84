#include "state/store/large_values.h"

#include <weir/runtime/logger.h>
#include <weir/state/row_key.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::state {
namespace {

constexpr std::string_view kLargeValueRemedy =
    "keep a growing collection in a ListStore or a MapStore, and compute percentiles with "
    "Columns::quantile";

std::string key_of_row(const StoreOptions& store, const KeyValueStore::Entry& entry) {
  const ByteView key = KeyValueStore::key(entry);
  return key_excerpt(store.key_layout,
                     store.schema.is_timed() ? parse_row_key(store.schema.kind, key).key : key);
}

bool is_due_for_warning(std::uint64_t appends) {
  while (appends > 100 && appends % 10 == 0) {
    appends /= 10;
  }
  return appends == 100;
}

}  // namespace

void note_large_write(const StoreOptions& store, const KeyValueStore::Entry& entry,
                      std::size_t new_size, std::uint64_t& appends) {
  const std::size_t size = KeyValueStore::value(entry).size();
  // The states of quantiles and the index of a top-N grow too, but have bounds.
  const bool is_bounded = store.name.ends_with("-columns") || store.key_layout.starts_with("top<");
  if (new_size > size && new_size - size < size / 8 && !is_bounded &&
      is_due_for_warning(++appends)) {
    WEIR_WARN(
        "a value keeps growing, and each update rewrites all of it; {} store={} key={} bytes={}",
        kLargeValueRemedy, store.name, key_of_row(store, entry), new_size);
  }
}

Error explain_changelog_error(const StoreOptions& store, Error error,
                              std::span<KeyValueStore::Entry* const> entries) {
  if (error.code() == Errc::kRecordTooLarge) {
    const KeyValueStore::Entry* largest = *std::ranges::max_element(
        entries, {}, [](const auto* entry) { return KeyValueStore::value(*entry).size(); });
    error = Error(error.code(), fmt::format("key {}: {}; or {}", key_of_row(store, *largest),
                                            error.message(), kLargeValueRemedy));
  }
  return std::move(error).with_context("changelog of store " + store.name);
}

}  // namespace weir::state
