#include "state/serde/scaled_number.h"

#include <weir/state/aggregate_serde.h>
#include <weir/state/decimal.h>
#include <weir/state/serde.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstring>

namespace weir::internal {
namespace {

// The last block overlaps the one before it. Requires: at least one block.
template <std::size_t Block>
void copy_in_blocks(std::string_view text, char* to) {
  const std::size_t last = text.size() - Block;
  for (std::size_t at = 0; at < last; at += Block) {
    std::memcpy(to + at, text.data() + at, Block);
  }
  std::memcpy(to + last, text.data() + last, Block);
}

}  // namespace

Error wrong_size(std::string_view type, std::size_t expected, std::size_t actual) {
  return Error(Errc::kCorrupt,
               fmt::format("serde {} takes {} bytes but these are {}; was the topic "
                           "or store written with another type?",
                           type, expected, actual));
}

Error unexpected_null(std::string_view type) {
  return Error(Errc::kCorrupt,
               fmt::format("serde {} cannot read null; use std::optional for values that may be "
                           "absent",
                           type));
}

Error malformed_value(std::string_view type, ByteView bytes) {
  return Error(
      Errc::kCorrupt,
      fmt::format("{} bytes are not a valid {}; was the topic or store written with another type?",
                  bytes.size(), type));
}

std::string registry_prefix_hint(ByteView bytes) {
  if (bytes.size() <= 1 + sizeof(std::int32_t) || bytes.front() != '\0') {
    return {};
  }
  return fmt::format(
      "the bytes start like a schema registry's prefix (byte 0, then schema id {}): read them "
      "with AvroSerde, ProtobufSerde or JsonSchemaSerde (docs/reference/schemas.md)",
      load_be<std::int32_t>(bytes.data() + 1));
}

void throw_serde_error(const std::string& message) {
  throw SerdeError(message);
}

// An arithmetic operator cannot return a Result.
void throw_decimal_overflow(int scale) {
  throw std::overflow_error(
      fmt::format("a result of type Decimal<{}> is not {}; use fewer decimal places", scale,
                  decimal_requirement(ScaledNumber::Fit::kOutOfRange, scale)));
}

std::int64_t rounded_quotient(std::int64_t dividend, int shift, std::int64_t divisor, Round round,
                              int scale) {
  __extension__ using Wide = __int128;
  if (divisor == 0) {
    throw std::domain_error("a Decimal is divided by zero; check the divisor first");
  }
  const bool is_negative = (dividend < 0) != (divisor < 0);
  const auto magnitude = [](Wide number) { return number < 0 ? -number : number; };
  const Wide below = magnitude(divisor) * power_of_ten(shift < 0 ? -shift : 0);
  Wide above = magnitude(dividend);
  for (; shift > 0; --shift) {
    if (above > (Wide{1} << 123U)) {  // no divisor brings ten times that into range
      throw_decimal_overflow(scale);
    }
    above *= 10;
  }
  Wide quotient = above / below;
  const Wide twice_rest = 2 * (above % below);
  if ((round == Round::kHalfEven && twice_rest + (quotient % 2) > below) ||
      (round == Round::kHalfUp && twice_rest >= below) ||
      (round == (is_negative ? Round::kFloor : Round::kCeiling) && twice_rest > 0)) {
    ++quotient;
  }
  quotient = is_negative ? -quotient : quotient;
  if (quotient < INT64_MIN || quotient > INT64_MAX) {
    throw_decimal_overflow(scale);
  }
  return static_cast<std::int64_t>(quotient);
}

std::string named_layout(std::string_view serde_name) {
  for (const std::string_view kafka :
       {"string", "bytes", "short", "integer", "long", "float", "double"}) {
    if (serde_name == kafka) {
      return std::string(serde_name);
    }
  }
  std::string escaped;
  for (const char c : serde_name) {
    if (c <= ' ' || c > '~' || std::string_view("<>,@%").find(c) != std::string_view::npos) {
      escaped += fmt::format("%{:02x}", static_cast<unsigned char>(c));
    } else {
      escaped += c;
    }
  }
  return compose_layout("custom", {escaped});
}

std::string compose_layout(std::string_view name, const std::vector<std::string>& arguments) {
  return fmt::format("{}<{}>", name, fmt::join(arguments, ","));
}

Result<bool> DefaultSerde<bool>::read(ByteView bytes) {
  if (bytes.size() != 1 || (bytes.front() != '\0' && bytes.front() != '\1')) {
    return malformed_value(kName, bytes);
  }
  return bytes.front() == '\1';
}

void append_element(NullableBytes element, std::string& out) {
  std::size_t length = element.is_null() ? 0 : element.size() + 1;
  for (; length >= 0x80; length >>= 7U) {
    out.push_back(static_cast<char>(length | 0x80U));
  }
  out.push_back(static_cast<char>(length));
  out += element.view_or_empty();
}

Result<NullableBytes> take_any_element(ByteView& rest) {
  std::uint64_t length = 0;
  const char* const end = rest.data() + rest.size();
  const char* const data = read_uvarint64(rest.data(), end, &length);
  if (data == nullptr || length > static_cast<std::uint64_t>(end - data) + 1) {
    return malformed_value("element of a container", rest);
  }
  const NullableBytes element =
      length == 0 ? NullableBytes() : NullableBytes(ByteView(data, length - 1));
  rest = ByteView(data + element.size(), end);
  return element;
}

// Not memcpy(): for a size with a known bound, g++ uses an instruction that is slow to start.
void BufferedOutput::operator+=(std::string_view text) {
  if (kCapacity - size_ < text.size()) [[unlikely]] {
    flush().append(text);
    return;
  }
  char* const to = buffer_.data() + size_;
  size_ += text.size();
  if (text.size() >= 32) {
    copy_in_blocks<32>(text, to);
  } else if (text.size() >= 8) {
    copy_in_blocks<8>(text, to);
  } else if (text.size() >= 4) {
    copy_in_blocks<4>(text, to);
  } else if (!text.empty()) {
    to[0] = text.front();
    to[text.size() / 2] = text[text.size() / 2];
    to[text.size() - 1] = text.back();
  }
}

bool MemberReader::length(std::size_t& out) {
  std::uint64_t value = 0;
  const char* end = read_uvarint64(rest.data(), rest.data() + rest.size(), &value);
  if (end == nullptr) {
    return false;
  }
  rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
  // An element takes at least one byte: no aggregate is empty.
  if (value > rest.size()) {
    return false;
  }
  out = static_cast<std::size_t>(value);
  return true;
}

bool MemberReader::bytes(ByteView& out) {
  std::size_t size = 0;
  if (!length(size)) {
    return false;
  }
  out = rest.substr(0, size);
  rest.remove_prefix(size);
  return true;
}

Error damaged_aggregate(ByteView bytes) {
  if (bytes.starts_with('{') || bytes.starts_with('[')) {
    return Error(Errc::kCorrupt,
                 "the bytes look like JSON, but the type has the binary serde of a plain struct: "
                 "include <weir/state/json_serde.h> and declare `template <> struct "
                 "weir::Serde<T> : weir::JsonSerde<T> {};`");
  }
  if (!bytes.empty() && bytes.front() != 1) {
    return Error(Errc::kCorrupt,
                 fmt::format("aggregate has format byte {}, this serde reads 1; was it written by "
                             "another serde or a newer program?",
                             static_cast<unsigned>(static_cast<unsigned char>(bytes.front()))));
  }
  return Error(Errc::kCorrupt,
               fmt::format("aggregate of {} bytes does not fit the type's members; were members "
                           "added, removed or reordered?",
                           bytes.size()));
}

}  // namespace weir::internal
