#include <weir/operators/internal/lane_rows.h>
#include <weir/runtime/endian.h>
#include <weir/state/layout_compatibility.h>

#include <fmt/format.h>

#include <utility>

namespace weir::internal {
namespace {

constexpr char kLaneRowTypes = 't';
constexpr char kLaneRowSpan = 's';
constexpr char kLaneRowElement = 'e';
constexpr char kLaneRowField = 'f';

constexpr std::size_t kLaneIndexBytes = sizeof(std::uint32_t);

std::string lane_index_bytes(std::uint32_t index) {
  std::string bytes(kLaneIndexBytes, '\0');
  store_be(bytes.data(), index);
  return bytes;
}

std::string lane_row_name(std::string_view collection, char kind, ByteView suffix) {
  std::string name(1, '\0');
  append_element(collection, name);
  name += kind;
  return name.append(suffix);
}

}  // namespace

LaneRows::LaneRows(SessionContext& session, Status& failure, std::string_view name,
                   std::string layout)
    : session_(session), failure_(failure), name_(name), layout_(std::move(layout)) {
  if (session.has_expiring_state()) {
    check(Error(Errc::kInvalidConfig,
                "session.state.ttl.ms would expire single elements; unset it, and clear the "
                "collection with a timer"));
  }
  const std::optional<std::string> stored = read(kLaneRowTypes);
  if (stored.has_value() && !is_same_layout(*stored, layout_)) {
    check(Error(Errc::kInvalidConfig,
                fmt::format("it was written as {} and is now read as {}; restore the types or use "
                            "a new name",
                            *stored, layout_)));
  }
}

bool LaneRows::check(const Status& status) {
  if (failure_.ok() && !status.ok()) {
    failure_ = Error(status.error()).with_context(fmt::format("collection '{}' of a lane", name_));
  }
  return failure_.ok();
}

std::optional<std::string> LaneRows::read(char kind, ByteView suffix) {
  const Result<NullableBytes> found = session_.get(lane_row_name(name_, kind, suffix));
  return check(found.status()) ? found->to_owned() : std::nullopt;
}

void LaneRows::write(char kind, ByteView suffix, NullableBytes value) {
  if (failure_.ok()) {
    check(session_.put(lane_row_name(name_, kind, suffix), value));
  }
}

LaneRows::Span LaneRows::span() {
  const std::string stored = read(kLaneRowSpan).value_or("");
  if (stored.size() != 2 * kLaneIndexBytes) {
    return {};
  }
  return {load_be<std::uint32_t>(stored.data()), load_be<std::uint32_t>(&stored[kLaneIndexBytes])};
}

void LaneRows::set_span(Span span) {
  if (span.size == 0) {
    write(kLaneRowSpan, {}, {});
    write(kLaneRowTypes, {}, {});
  } else {
    write(kLaneRowSpan, {}, ByteView(lane_index_bytes(span.first) + lane_index_bytes(span.size)));
  }
}

std::optional<std::string> LaneRows::at(std::size_t position) {
  const Span all = span();
  if (position >= all.size) {
    return std::nullopt;
  }
  return read(kLaneRowElement, lane_index_bytes(all.first + static_cast<std::uint32_t>(position)));
}

std::size_t LaneRows::push_back(ByteView value) {
  const Span all = span();
  if (all.size == UINT32_MAX) {
    check(Error(Errc::kInvalidRecord, "it has reached 2^32 - 1 elements; split it"));
  }
  if (all.size == 0) {
    write(kLaneRowTypes, {}, ByteView(layout_));
  }
  write(kLaneRowElement, lane_index_bytes(all.first + all.size), value);
  set_span({all.first, all.size + 1});
  return all.size + std::size_t{1};
}

void LaneRows::pop_front() {
  if (const Span all = span(); all.size > 0) {
    write(kLaneRowElement, lane_index_bytes(all.first), {});
    set_span({all.first + 1, all.size - 1});
  }
}

void LaneRows::pop_back() {
  if (const Span all = span(); all.size > 0) {
    write(kLaneRowElement, lane_index_bytes(all.first + all.size - 1), {});
    set_span({all.first, all.size - 1});
  }
}

std::optional<std::string> LaneRows::find(ByteView field) {
  std::optional<std::string> row = read(kLaneRowField, field);
  if (row.has_value()) {
    row->erase(0, kLaneIndexBytes);
  }
  return row;
}

// The first index of a map is always 0.
bool LaneRows::put(ByteView field, ByteView value) {
  const std::optional<std::string> old = read(kLaneRowField, field);
  std::string row = old.has_value()
                        ? old->substr(0, kLaneIndexBytes)
                        : lane_index_bytes(static_cast<std::uint32_t>(push_back(field) - 1));
  write(kLaneRowField, field, ByteView(row.append(value)));
  return old.has_value();
}

// The last field takes the place of the erased one.
bool LaneRows::erase(ByteView field) {
  const std::optional<std::string> old = read(kLaneRowField, field);
  if (!old.has_value()) {
    return false;
  }
  if (const std::optional<std::string> last = at(size() - 1); last.has_value() && *last != field) {
    const std::string index = old->substr(0, kLaneIndexBytes);
    write(kLaneRowElement, index, ByteView(*last));
    write(kLaneRowField, *last, ByteView(index + find(*last).value_or("")));
  }
  write(kLaneRowField, field, {});
  pop_back();
  return true;
}

}  // namespace weir::internal
