#include <weir/operators/internal/broadcast_nodes.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

constexpr std::size_t kNodeBytes = 64;  // of a std::map

std::size_t bytes_of_row(ByteView key, ByteView value) {
  return kNodeBytes + key.size() + value.size();
}

}  // namespace

void BroadcastRows::load(const std::function<void(ByteView key, ByteView value)>& visit) {
  if (!rows_.usable()) {
    return;
  }
  const auto opened = rows_.store()->scan({}, std::nullopt);
  if (!rows_.check(opened.status())) {
    return;
  }
  state::StoreIterator& rows = **opened;
  for (; rows.valid(); rows.next()) {
    bytes_ += bytes_of_row(rows.key(), rows.value());
    visit(rows.key(), rows.value());
  }
  rows_.check(rows.status());
  charge();
}

void BroadcastRows::write(ByteView key, NullableBytes value) {
  if (!rows_.usable()) {
    return;
  }
  const Result<state::NullableValue> found = rows_.store()->peek(key);
  if (!rows_.check(found.status())) {
    return;
  }
  const state::NullableValue& old = *found;
  bytes_ -= old.has_value() ? bytes_of_row(key, old->value) : 0;
  bytes_ += value.is_null() ? 0 : bytes_of_row(key, value.view());
  if (bytes_ > kBytesMax) {
    rows_.core().fail(Error(
        Errc::kInvalidRecord,
        fmt::format("broadcast table '{}' would exceed {} MiB, and each task holds all of it in "
                    "memory; delete keys with null values, or join a table instead",
                    rows_.store()->options().name, kBytesMax >> 20U)));
    return;
  }
  rows_.core().write(*rows_.store(), key, value);
  charge();
}

void BroadcastRows::charge() {
  charge_.set(2 * bytes_);
}

}  // namespace weir::internal
