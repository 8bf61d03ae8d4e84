#include "apps/lib/input/cell_members.h"

#include <weir/state/json_shape.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>

namespace weir::cli {
namespace {

using internal::JsonShape;
using parquet::Cell;
using parquet::kPowersOfTen;

constexpr std::int64_t kExactInDouble = 1'000'000'000'000'000;

bool store_integer(std::int64_t number, const JsonShape& shape, void* value) {
  if (shape.size == sizeof(number) && shape.is_signed) {
    std::memcpy(value, &number, sizeof(number));
    return true;
  }
  const std::int64_t limit = INT64_MAX >> (64 - (8 * shape.size));
  if (number > limit || number < (shape.is_signed ? -limit - 1 : 0)) {
    return false;
  }
  shape.store(value, static_cast<std::uint64_t>(number));
  return true;
}

// Gives the number `scale` places. False if it would change or overflow.
bool rescale(const Cell& cell, int scale, std::int64_t& number) {
  const std::int64_t factor = kPowersOfTen[static_cast<std::size_t>(std::abs(scale - cell.scale))];
  if (cell.kind == Cell::Kind::kFloat) {
    // With up to 15 digits, only the shortest text of a double gives it back.
    const double given = std::bit_cast<double>(cell.number);
    const double scaled = std::round(given * static_cast<double>(factor));
    const bool fits =
        std::abs(scaled) < kExactInDouble && scaled / static_cast<double>(factor) == given;
    number = fits ? static_cast<std::int64_t>(scaled) : 0;
    return fits;
  }
  if (cell.kind != Cell::Kind::kNumber || scale >= cell.scale) {
    return cell.kind == Cell::Kind::kNumber &&
           !__builtin_mul_overflow(cell.number, factor, &number);
  }
  number = cell.number / factor;
  return cell.number % factor == 0;
}

// The places of a second that the time has; -1 for other units. It avoids divisions for each row.
int places_of(const JsonShape& time) {
  const auto* const power = std::ranges::find(kPowersOfTen, time.tick_denominator);
  const auto places = static_cast<int>(power - kPowersOfTen.begin());
  return time.tick_numerator == 1 && places <= 9 ? places : -1;
}

// A time is taken only between 1981 and 2199, where a count is unlikely to be in another unit.
bool store_time(const Cell& cell, const JsonShape& shape, void* value) {
  const int places = places_of(shape);
  std::int64_t ticks = 0;
  if (places < 0) {
    return false;
  }
  if (cell.kind != Cell::Kind::kInstant) {
    const bool takes_count =
        shape.kind == JsonShape::Kind::kEpoch ||
        (cell.kind == Cell::Kind::kNumber && cell.scale == 0 && !is_json_time_text(shape));
    if (!takes_count || !rescale(cell, shape.scale, ticks)) {
      return false;
    }
  } else if (const std::int64_t factor =
                 kPowersOfTen[static_cast<std::size_t>(std::abs(places - cell.scale))];
             places < cell.scale) {
    ticks = cell.number / factor;
  } else if (__builtin_mul_overflow(cell.number, factor, &ticks)) {
    return false;
  }
  return ticks >= 347'155'200 * shape.tick_denominator &&
         ticks < 7'226'582'400 * shape.tick_denominator && store_integer(ticks, shape, value);
}

bool store_float(const Cell& cell, const JsonShape& shape, void* value) {
  double number = std::bit_cast<double>(cell.number);
  if (cell.kind == Cell::Kind::kNumber && cell.number > -kExactInDouble &&
      cell.number < kExactInDouble) {
    number = static_cast<double>(cell.number) / static_cast<double>(kPowersOfTen[cell.scale]);
  } else if (cell.kind != Cell::Kind::kFloat || !std::isfinite(number)) {
    return false;
  }
  if (shape.size == sizeof(float) && static_cast<double>(static_cast<float>(number)) != number) {
    return false;
  }
  shape.store(value, std::bit_cast<std::uint64_t>(number));
  return true;
}

bool store_cell(const Cell& cell, const JsonShape& shape, void* value) {
  using enum JsonShape::Kind;
  std::int64_t number = 0;
  switch (shape.kind) {
    case kOptional:
      if (cell.kind == Cell::Kind::kNull) {
        shape.clear(value);
        return true;
      }
      return store_cell(cell, shape.element(), shape.engage(value));
    case kBool:
      *static_cast<bool*>(value) = cell.number != 0;
      return cell.kind == Cell::Kind::kBoolean;
    case kString:
      static_cast<std::string*>(value)->clear();
      static_cast<std::string*>(value)->append(cell.text);
      return cell.kind == Cell::Kind::kText;
    case kInteger:
      return cell.kind == Cell::Kind::kNumber && cell.scale == 0 &&
             store_integer(cell.number, shape, value);
    case kDecimal:
      return rescale(cell, shape.scale, number) && store_integer(number, shape, value);
    case kFloat:
      return store_float(cell, shape, value);
    case kTime:
    case kEpoch:
      return store_time(cell, shape, value);
    default:
      return false;
  }
}

}  // namespace

void CellMembers::accept_local_times(std::string_view row) {
  for (char& is_utc : is_utc_) {
    if (parquet::take_cell(row).kind == Cell::Kind::kLocalTime) {
      is_utc = 1;
    }
  }
}

// Without targets, it stores nothing.
void CellMembers::bind(const JsonShape& shape, void* object) {
  is_bound_ = true;
  targets_.resize(names_.size());
  for (const internal::JsonMember& member : shape.members) {
    const auto cell =
        static_cast<std::size_t>(std::ranges::find(names_, member.name) - names_.begin());
    Target& target = cell < names_.size() ? targets_[cell] : targets_.emplace_back();
    target.shape = member.has_fixed_offset ? &member.shape() : nullptr;
    target.offset = static_cast<char*>(member.locate(object)) - static_cast<char*>(object);
  }
  if (shape.kind != JsonShape::Kind::kObject ||
      std::ranges::count(targets_, nullptr, &Target::shape) > 0) {
    targets_.clear();
  }
}

bool CellMembers::store(std::string_view row, const JsonShape& shape, void* object) {
  if (!is_bound_) {
    bind(shape, object);
  }
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    Cell cell = parquet::take_cell(row);
    if (cell.kind == Cell::Kind::kLocalTime && is_utc_[i] != 0) {
      cell.kind = Cell::Kind::kInstant;
    }
    if (!store_cell(cell, *targets_[i].shape, static_cast<char*>(object) + targets_[i].offset)) {
      return false;
    }
  }
  return !targets_.empty();
}

}  // namespace weir::cli
