#include <weir/state/json_document.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <functional>

namespace weir::internal {
namespace {

template <class Number>
bool contains_number(std::span<const std::byte> object, Number number) {
  const auto bytes = std::bit_cast<std::array<std::byte, sizeof(Number)>>(number);
  for (std::size_t at = 0; at + bytes.size() <= object.size(); at += bytes.size()) {
    if (std::memcmp(object.data() + at, bytes.data(), bytes.size()) == 0) {
      return true;
    }
  }
  return false;
}

// As an integer type that has at least `bits` bits.
bool contains_integer(std::span<const std::byte> object, std::uint64_t number, int bits) {
  return contains_number(object, number) ||
         (bits <= 32 && contains_number(object, static_cast<std::uint32_t>(number))) ||
         (bits <= 16 && contains_number(object, static_cast<std::uint16_t>(number))) ||
         (bits <= 8 && contains_number(object, static_cast<std::uint8_t>(number)));
}

// An integer as its place in KeptJsonNumbers, and the bits that it needs.
struct JsonInteger {
  JsonInteger(const nlohmann::json& number, std::size_t path)
      : value(number.get<std::uint64_t>()),
        is_negative(!number.is_number_unsigned() && number.get<std::int64_t>() < 0),
        place(is_negative ? ~path : path),
        bits(64 - (is_negative ? std::countl_one(value) - 1 : std::countl_zero(value))) {}

  std::uint64_t value;
  bool is_negative;
  std::size_t place;
  int bits;
};

std::size_t place_of_fractions(std::size_t path) {
  return path + 1;
}

// Whether `holds(number, hash of its member names)` for each number.
template <class Predicate>
bool all_json_numbers(const nlohmann::json& node, std::size_t path, const Predicate& holds) {
  if (node.is_object()) {
    return std::ranges::all_of(
        node.get_ref<const nlohmann::json::object_t&>(), [&](const auto& member) {
          return member.second.is_string() ||
                 all_json_numbers(member.second,
                                  (31 * path) + std::hash<std::string>()(member.first), holds);
        });
  }
  if (node.is_array()) {
    return std::ranges::all_of(
        node.get_ref<const nlohmann::json::array_t&>(),
        [&](const nlohmann::json& element) { return all_json_numbers(element, path, holds); });
  }
  return !node.is_number() || holds(node, path);
}

}  // namespace

int KeptJsonNumbers::bits_at(std::size_t place) const {
  const std::span places = std::span(places_).first(count_);
  const auto known = std::ranges::find(places, place, &Place::hash);
  return known == places.end() ? 0 : known->bits;
}

void KeptJsonNumbers::raise(std::size_t place, int bits) {
  const std::span places = std::span(places_).first(count_);
  if (const auto known = std::ranges::find(places, place, &Place::hash); known != places.end()) {
    known->bits = std::max(known->bits, bits);
  } else if (count_ < places_.size()) {
    places_[count_++] = {place, bits};
  }
}

bool KeptJsonNumbers::are_kept(const nlohmann::json& document,
                               std::span<const std::byte> object) const {
  return all_json_numbers(document, 0, [&](const nlohmann::json& number, std::size_t path) {
    if (!number.is_number_float()) {
      const JsonInteger integer(number, path);
      const int bits = bits_at(integer.place);
      if ((!integer.is_negative && integer.value <= INT8_MAX) ||
          (integer.bits <= bits && contains_integer(object, integer.value, bits))) {
        return true;
      }
    }
    return !has_narrowable_number(number) ||
           (bits_at(place_of_fractions(path)) > 0 && contains_number(object, number.get<double>()));
  });
}

void KeptJsonNumbers::learn(const nlohmann::json& document) {
  all_json_numbers(document, 0, [&](const nlohmann::json& number, std::size_t path) {
    if (!number.is_number_float()) {
      const JsonInteger integer(number, path);
      raise(integer.place, integer.bits);
    } else if (const auto real = number.get<double>(); real != std::floor(real)) {
      raise(place_of_fractions(path), 1);
    }
    return true;
  });
}

}  // namespace weir::internal
