#include "operators/window/buffered_update.h"

#include <weir/state/serde.h>

namespace weir::internal {
namespace {

constexpr std::int32_t kNullFieldSize = -1;
constexpr std::int32_t kRepeatedFieldSize = -2;

void append_sized_field(NullableBytes bytes, std::string& out) {
  Serde<std::int32_t>::write(
      bytes.is_null() ? kNullFieldSize : static_cast<std::int32_t>(bytes.size()), out);
  out.append(bytes.view_or_empty());
}

bool repeats_forwarded_value(const BufferedUpdate& update) {
  return !update.old_value.is_null() && update.old_value == update.forwarded_value;
}

// Returns zeros and empty fields after the first error.
class UpdateReader {
 public:
  explicit UpdateReader(ByteView bytes) : rest_(bytes) {}

  template <class T>
  T number() {
    const ByteView bytes = take(sizeof(T));
    return ok_ ? load_be<T>(bytes.data()) : 0;
  }
  NullableBytes field(NullableBytes previous = {}) {
    const auto size = number<std::int32_t>();
    if (size == kRepeatedFieldSize) {
      return previous;
    }
    return size == kNullFieldSize ? NullableBytes()
                                  : NullableBytes(take(static_cast<std::uint32_t>(size)));
  }
  bool ok() const { return ok_; }
  bool at_end() const { return rest_.empty(); }

 private:
  ByteView take(std::size_t size) {
    ok_ = ok_ && size <= rest_.size();
    const ByteView taken = rest_.substr(0, ok_ ? size : 0);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  ByteView rest_;
  bool ok_ = true;
};

}  // namespace

Result<BufferedUpdate> BufferedUpdate::decode(ByteView bytes, Headers& headers) {
  UpdateReader in(bytes);
  BufferedUpdate update;
  update.context.timestamp = in.number<Timestamp>();
  update.context.offset = Offset(in.number<std::int64_t>());
  update.context.topic = in.field().view_or_empty();
  update.context.partition = PartitionId(in.number<std::int32_t>());
  headers.clear();
  for (auto left = in.number<std::int32_t>(); left > 0 && in.ok(); --left) {
    const ByteView name = in.field().view_or_empty();
    headers.add(name, in.field());
  }
  update.context.headers = headers.view();
  update.forwarded_value = in.field();
  update.old_value = in.field(update.forwarded_value);
  update.new_value = in.field();
  update.buffer_time = in.number<Timestamp>();
  if (!in.ok() || !in.at_end()) {
    return malformed_value("suppressed update", bytes);
  }
  return update;
}

void BufferedUpdate::encode(std::string& out) const {
  Serde<Timestamp>::write(context.timestamp, out);
  Serde<std::int64_t>::write(context.offset.value(), out);
  Serde<std::int32_t>::write(static_cast<std::int32_t>(context.topic.size()), out);
  out.append(context.topic);
  Serde<std::int32_t>::write(context.partition.value(), out);
  Serde<std::uint32_t>::write(context.headers.count(), out);
  for (const HeaderView& header : context.headers) {
    append_sized_field(header.name, out);
    append_sized_field(header.value, out);
  }
  append_sized_field(forwarded_value, out);
  if (repeats_forwarded_value(*this)) {
    Serde<std::int32_t>::write(kRepeatedFieldSize, out);
  } else {
    append_sized_field(old_value, out);
  }
  append_sized_field(new_value, out);
  Serde<Timestamp>::write(buffer_time, out);
}

std::size_t BufferedUpdate::payload_bytes() const {
  std::size_t bytes = sizeof(buffer_time) + sizeof(context.timestamp) + sizeof(context.offset) +
                      sizeof(context.partition) + context.topic.size();
  for (const HeaderView& header : context.headers) {
    bytes += header.name.size() + header.value.size();
  }
  return bytes + forwarded_value.size() + new_value.size() +
         (repeats_forwarded_value(*this) ? 0 : old_value.size());
}

}  // namespace weir::internal
