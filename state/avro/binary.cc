#include "state/avro/binary.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <array>
#include <span>

namespace weir::avro::detail {
namespace {

// A thread releases a buffer that has grown beyond this.
constexpr std::size_t kKeptScratchBytesMax = std::size_t{256} << 10U;

std::vector<Parts::Span>& thread_spans() {
  thread_local std::vector<Parts::Span> spans;
  return spans;
}

std::string& thread_scratch(Scratch::Use use) {
  thread_local std::array<std::string, 2> buffers;
  return buffers[use];
}

ByteView key_of_entry(ByteView entry) {
  std::int64_t size = 0;
  const char* const key = read_varlong(entry.data(), entry.data() + entry.size(), &size);
  return {key, static_cast<std::size_t>(size)};
}

}  // namespace

bool is_valid_text(ByteView text) {
  std::uint64_t seen = 0;
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof(word) <= text.size(); at += sizeof(word)) {
    std::memcpy(&word, text.data() + at, sizeof(word));
    seen |= word;
  }
  for (; at < text.size(); ++at) {
    seen |= static_cast<unsigned char>(text[at]);
  }
  return (seen & 0x8080'8080'8080'8080U) == 0 || is_utf8(text);
}

bool Walk::fail(std::string problem) {
  problem_ = std::move(problem);
  path_.clear();
  return false;
}

bool Walk::fail(const char* problem) {
  return fail(std::string(problem));
}

bool Walk::within(std::string_view field) {
  constexpr std::size_t kPathBytesMax = 200;  // the outer steps of a longer path are left out
  if (path_.size() < kPathBytesMax) {
    path_ = fmt::format("{}{}{}", field.substr(0, kPathBytesMax), path_.empty() ? "" : ".", path_);
  }
  return false;
}

std::string Walk::failure() const {
  return path_.empty() ? problem_ : fmt::format("field {}: {}", path_, problem_);
}

bool Input::read_boolean(bool& value) {
  ByteView byte;
  if (!read_fixed(1, byte)) {
    return false;
  }
  value = byte[0] == 1;
  return value || byte[0] == 0 || fail("a boolean is neither 0 nor 1");
}

bool Input::read_index(std::size_t count, std::size_t& index) {
  std::int64_t number = 0;
  if (!read_long(number)) {
    return false;
  }
  index = static_cast<std::size_t>(number);
  return index < count ||
         fail(fmt::format("index {} is not among {} branches or symbols", number, count));
}

bool Input::read_block(std::size_t& count) {
  std::int64_t number = 0;
  std::int64_t size = 0;
  if (!read_long(number) || (number < 0 && !read_long(size))) {
    return false;
  }
  if (static_cast<std::size_t>(size) > rest_.size()) {
    return fail("the size of a block exceeds the bytes that remain");
  }
  count = number < 0 ? 0 - static_cast<std::size_t>(number) : static_cast<std::size_t>(number);
  return charge(count);
}

bool Input::skip_record(const Node& node) {
  return enter() && charge(node.fields.size()) &&
         std::ranges::all_of(
             node.fields,
             [this](const Field& field) { return skip(*field.type) || within(field.name); }) &&
         leave();
}

bool Input::skip(const Node& node) {
  ByteView bytes;
  std::int64_t number = 0;
  std::size_t index = 0;
  switch (node.type) {
    case Type::kNull:
      return true;
    case Type::kBoolean:
      return read_fixed(1, bytes);
    case Type::kInt:
    case Type::kLong:
      return read_integer(node.type, number);
    case Type::kFloat:
      return read_fixed(sizeof(float), bytes);
    case Type::kDouble:
      return read_fixed(sizeof(double), bytes);
    case Type::kBytes:
    case Type::kString:
      return read_bytes(bytes);
    case Type::kFixed:
      return read_fixed(node.size, bytes);
    case Type::kEnum:
      return read_index(node.symbols.size(), index);
    case Type::kUnion:
      return read_index(node.branches.size(), index) && skip(*node.branches[index]);
    case Type::kRecord:
      return skip_record(node);
    case Type::kArray:
    case Type::kMap:
      break;
  }
  return read_blocks(
      [&] { return (node.type == Type::kArray || read_bytes(bytes)) && skip(*node.element); });
}

bool Input::finish() {
  return rest_.empty() ||
         fail(fmt::format("{} bytes follow the value, so it was written with another schema",
                          rest_.size()));
}

ByteView shortest_decimal(ByteView bytes) {
  const auto is_negative = [](char byte) { return static_cast<unsigned char>(byte) >= 0x80U; };
  while (bytes.size() > 1 && bytes[0] == (is_negative(bytes[1]) ? '\xff' : '\0')) {
    bytes.remove_prefix(1);
  }
  return bytes.empty() ? ByteView("\0", 1) : bytes;
}

void finish_block(std::size_t start, std::size_t count, std::string& out) {
  if (count > 0) {
    char bytes[10];
    const char* const end = write_varlong(bytes, static_cast<std::int64_t>(count));
    out.insert(start, bytes, static_cast<std::size_t>(end - bytes));
  }
  out.push_back('\0');
}

Parts::Parts(std::string& out)
    : out_(out), stack_(thread_spans()), base_(stack_.size()), start_(out.size()) {
  if (base_ == 0 && stack_.capacity() * sizeof(Span) > kKeptScratchBytesMax) {
    stack_.shrink_to_fit();
  }
}

void Parts::set(std::size_t index, std::size_t begin) {
  stack_.resize(std::max(stack_.size(), base_ + index + 1));
  stack_[base_ + index] = {begin, out_.size()};
}

ByteView Parts::bytes_of(const Span& span) const {
  return ByteView(out_).substr(span.begin, span.end - span.begin);
}

void Parts::arrange() {
  Scratch copy(Scratch::kParts);
  copy.bytes().assign(out_, start_);
  std::size_t at = start_;
  for (const Span& span : std::span(stack_).subspan(base_)) {
    std::memcpy(out_.data() + at, copy.bytes().data() + (span.begin - start_),
                span.end - span.begin);
    at += span.end - span.begin;
  }
  out_.resize(at);
}

void Parts::finish_sorted_array() {
  const std::span<Span> items = std::span(stack_).subspan(base_);
  std::sort(items.begin(), items.end(),
            [this](const Span& a, const Span& b) { return bytes_of(a) < bytes_of(b); });
  arrange();
  finish_block(start_, items.size(), out_);
}

void Parts::finish_map() {
  const auto first = stack_.begin() + static_cast<std::ptrdiff_t>(base_);
  const auto compare = [this](const Span& a, const Span& b) {
    return key_of_entry(bytes_of(a)).compare(key_of_entry(bytes_of(b)));
  };
  const auto is_misplaced = [&](const Span& a, const Span& b) { return compare(a, b) >= 0; };
  if (std::adjacent_find(first, stack_.end(), is_misplaced) != stack_.end()) {
    std::sort(first, stack_.end(), [&](const Span& a, const Span& b) {
      const int order = compare(a, b);
      return order != 0 ? order < 0 : a.begin > b.begin;
    });
    const auto is_repeated = [&](const Span& a, const Span& b) { return compare(a, b) == 0; };
    stack_.erase(std::unique(first, stack_.end(), is_repeated), stack_.end());
    arrange();
  }
  finish_block(start_, stack_.size() - base_, out_);
}

Scratch::Scratch(Use use) : home_(thread_scratch(use)), bytes_(std::move(home_)) {
  bytes_.clear();
}

Scratch::~Scratch() {
  if (bytes_.capacity() <= kKeptScratchBytesMax) {
    home_ = std::move(bytes_);
  }
}

Error unreadable(const Node& node, std::string_view problem) {
  return {Errc::kCorrupt, fmt::format("cannot read Avro {}: {}", describe(node), problem)};
}

Status check_size(const Node& node, ByteView bytes, const Limits& limits) {
  if (bytes.size() > limits.bytes_max) [[unlikely]] {
    return unreadable(node, fmt::format("the value has more than {} bytes", limits.bytes_max));
  }
  return {};
}

Status validate(const Node& node, ByteView bytes) {
  WEIR_TRY(check_size(node, bytes, {}));
  Input in(bytes, {});
  return in.skip(node) && in.finish() ? Status() : unreadable(node, in.failure());
}

}  // namespace weir::avro::detail
