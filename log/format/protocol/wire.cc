#include "log/format/protocol/wire.h"

#include <weir/runtime/varint.h>

#include <algorithm>
#include <array>
#include <bit>

namespace weir::log::protocol {
namespace {

std::string concatenated(const std::vector<SharedSlice>& slices) {
  std::string all;
  for (const SharedSlice& slice : slices) {
    all += slice.bytes;
  }
  return all;
}

// A long field would fill the buffer exactly, and the next field would copy it to a larger one.
void append_with_room(std::string& buffer, ByteView field) {
  constexpr std::size_t kRoomBytes = 128;
  if (field.size() > buffer.capacity() - buffer.size()) {
    buffer.reserve(std::max(buffer.size() + field.size() + kRoomBytes, 2 * buffer.capacity()));
  }
  buffer.append(field);
}

}  // namespace

void Records::add(SharedSlice next) {
  if (!slices.empty() && slices.back().owner.data() == next.owner.data()) {
    ByteView& last = slices.back().bytes;
    if (last.data() + last.size() == next.bytes.data()) {
      last = {last.data(), last.size() + next.bytes.size()};
      return;
    }
  }
  slices.push_back(std::move(next));
}

std::size_t Records::size_bytes() const {
  std::size_t total = 0;
  for (const SharedSlice& slice : slices) {
    total += slice.bytes.size();
  }
  return total;
}

bool operator==(const Records& a, const Records& b) {
  return a.is_null == b.is_null && concatenated(a.slices) == concatenated(b.slices);
}

Status WireReader::status() const {
  return failure_ == nullptr ? Status() : Status(Error(Errc::kCorrupt, failure_));
}

void WireReader::fail(const char* cause) {
  if (failure_ == nullptr) {
    failure_ = cause;
  }
  rest_ = {};
}

ByteView WireReader::take(std::int64_t size) {
  if (size < 0 || std::cmp_greater(size, rest_.size())) {
    fail(size < 0 ? "a field has a negative length" : "the message ends inside a field");
    return {};
  }
  const ByteView bytes = rest_.substr(0, static_cast<std::size_t>(size));
  rest_.remove_prefix(bytes.size());
  return bytes;
}

std::uint32_t WireReader::read_varint() {
  std::uint32_t value = 0;
  const char* end = read_uvarint32(rest_.data(), rest_.data() + rest_.size(), &value);
  if (end == nullptr) {
    fail("a variable-length integer is incomplete or too long");
    return 0;
  }
  rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
  return value;
}

std::int64_t WireReader::read_length(Width width) {
  if (is_flexible_) {
    const std::int64_t length = std::int64_t{read_varint()} - 1;
    if (width == kShort && length > INT16_MAX) {
      fail("a string is longer than 32,767 bytes");  // stored records have 16-bit lengths
    }
    return length;
  }
  if (width == kShort) {
    std::int16_t length = 0;
    read(length);
    return length;
  }
  std::int32_t length = 0;
  read(length);
  return length;
}

std::int64_t WireReader::read_size(Width width) {
  const std::int64_t length = read_length(width);
  return mode_ == WireMode::kRecord && length < 0 ? 0 : length;
}

bool WireReader::admit_elements(std::int64_t count) {
  if (count < 0 || std::cmp_greater(count, rest_.size())) {
    fail("an array has an invalid length");
  } else if (elements_ += static_cast<std::size_t>(count); elements_ > kElementsMax) {
    fail("the message has too many array elements");
  }
  return failure_ == nullptr;
}

void WireReader::read(bool& value) {
  std::int8_t byte = 0;
  read(byte);
  value = byte != 0;
}

void WireReader::read(double& value) {
  std::uint64_t bits = 0;
  read(bits);
  value = std::bit_cast<double>(bits);
}

void WireReader::read(Uuid& value) {
  std::ranges::copy(take(sizeof(value.bytes)), value.bytes.begin());
}

void WireReader::read(Records& value) {
  const std::int64_t length = read_length(kLong);
  value = {.is_null = length == -1};
  if (!value.is_null && length != 0) {
    value.slices.push_back({owner_, take(length)});
  }
}

bool TaggedFields::next() {
  if (after_ && in_.mode_ == WireMode::kRecord) {
    in_.failure_ = nullptr;  // it can only come from inside the previous field
  }
  if (in_.failure_ != nullptr) {
    return false;
  }
  if (after_) {
    in_.rest_ = *after_;
  }
  if (left_ == 0) {
    return false;
  }
  --left_;
  tag_ = in_.read_varint();
  const ByteView field = in_.take(in_.read_varint());
  after_ = std::exchange(in_.rest_, field);
  return in_.failure_ == nullptr;
}

void WireWriter::write_varint(std::uint64_t value) {
  std::array<char, 10> digits{};
  bytes_.append(digits.data(), write_uvarint(digits.data(), value));
}

void WireWriter::write_length(std::int64_t length) {
  if (is_flexible_) {
    write_varint(static_cast<std::uint64_t>(length + 1));
  } else {
    write(static_cast<std::int32_t>(length));
  }
}

void WireWriter::write(double value) {
  write(std::bit_cast<std::uint64_t>(value));
}

void WireWriter::write(const Uuid& value) {
  bytes_.append(value.bytes.begin(), value.bytes.end());
}

void WireWriter::write(const std::string& value) {
  const std::size_t length =
      mode_ == WireMode::kRequest ? std::min<std::size_t>(value.size(), INT16_MAX) : value.size();
  if (is_flexible_) {
    write_varint(length + 1);
  } else {
    WEIR_ASSERT(length <= INT16_MAX);
    write(static_cast<std::int16_t>(length));
  }
  append_with_room(bytes_, ByteView(value).substr(0, length));
}

void WireWriter::write(const Bytes& value) {
  write_length(static_cast<std::int64_t>(value.data.size()));
  append_with_room(bytes_, value.data);
}

void WireWriter::write(const Records& value) {
  const std::size_t size = value.size_bytes();
  write_length(value.is_null ? -1 : static_cast<std::int64_t>(size));
  for (const SharedSlice& slice : value.slices) {
    records_.emplace_back(bytes_.size(), slice);
  }
  records_bytes_ += size;
}

std::vector<SharedSlice> WireWriter::slices() const {
  const SharedBytes own = SharedBytes::copy_of(bytes_);
  std::vector<SharedSlice> pieces;
  std::size_t from = 0;
  const auto add_own = [&](std::size_t to) {
    if (to > from) {
      pieces.push_back({own, own.view().substr(from, to - from)});
      from = to;
    }
  };
  for (const auto& [position, slice] : records_) {
    add_own(position);
    pieces.push_back(slice);
  }
  add_own(bytes_.size());
  return pieces;
}

std::string WireWriter::to_string() const& {
  return records_.empty() ? bytes_ : concatenated(slices());
}

std::string WireWriter::to_string() && {
  return records_.empty() ? std::move(bytes_) : concatenated(slices());
}

WireWriter& TaggedFieldWriter::add(std::uint32_t tag) {
  return fields_.emplace_back(tag, WireWriter(out_.version_, true, out_.mode_)).second;
}

void TaggedFieldWriter::finish() {
  if (!out_.is_flexible_) {
    return;
  }
  out_.write_varint(fields_.size());
  for (const auto& [tag, field] : fields_) {
    out_.write_varint(tag);
    out_.write_varint(field.size_bytes());
    out_.bytes_ += field.to_string();
  }
}

}  // namespace weir::log::protocol
