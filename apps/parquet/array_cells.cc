#include "apps/parquet/array_cells.h"

#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/input/parquet/channel.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <arrow/array.h>
#include <arrow/extension_type.h>
#include <arrow/util/decimal.h>
#include <arrow/util/float16.h>
#include <bit>
#include <stdexcept>
#include <utility>
#include <vector>

namespace weir::parquet {
namespace {

using enum Cell::Kind;
using Leaves = std::span<const LeafTraits>;

// `read` takes an index whose value is not null.
template <class Read>
CellSource unless_null(const arrow::Array& array, Read read) {
  if (array.null_count() == 0) {
    return read;
  }
  return [&array, read = std::move(read)](std::int64_t i) mutable {
    return array.IsNull(i) ? Cell() : read(i);
  };
}

// `write` appends the text of the value at an index.
template <class Write>
CellSource written_cells(const arrow::Array& array, Cell::Kind kind, Write write) {
  return unless_null(
      array, [kind, write = std::move(write), text = std::string()](std::int64_t i) mutable {
        text.clear();
        write(i, text);
        return Cell::of_text(kind, text);
      });
}

template <class Number>
CellSource number_cells(const arrow::Array& array, Cell::Kind kind = kNumber, int scale = 0) {
  return unless_null(array,
                     [kind, scale, values = array.data()->GetValues<Number>(1)](std::int64_t i) {
                       return Cell{kind, static_cast<std::uint8_t>(scale), values[i]};
                     });
}

template <class Number, class Widen>
CellSource float_cells(const arrow::Array& array, Widen widen) {
  return unless_null(array, [widen, values = array.data()->GetValues<Number>(1)](std::int64_t i) {
    return Cell{kFloat, 0, std::bit_cast<std::int64_t>(double{widen(values[i])})};
  });
}

CellSource unsigned_cells(const arrow::Array& array) {
  const auto* const values = array.data()->GetValues<std::uint64_t>(1);
  return unless_null(array, [values, text = std::string()](std::int64_t i) mutable {
    return std::in_range<std::int64_t>(values[i])
               ? Cell{kNumber, 0, static_cast<std::int64_t>(values[i])}
               : Cell::of_text(kJson, text = std::to_string(values[i]));
  });
}

int scale_of(const arrow::Array& decimals) {
  return static_cast<const arrow::DecimalType&>(*decimals.type()).scale();
}

// The words are little-endian. Most values are small, whatever the precision of their column.
template <class Decimal>
CellSource wide_decimal_cells(const arrow::Array& array) {
  const auto& values = static_cast<const arrow::FixedSizeBinaryArray&>(array);
  return unless_null(
      array, [&values, scale = scale_of(array), text = std::string()](std::int64_t i) mutable {
        const Decimal value(values.GetValue(i));
        const auto low = static_cast<std::int64_t>(value.low_bits());
        return scale >= 0 && scale <= kScaleMax && value == Decimal(low)
                   ? Cell{kNumber, static_cast<std::uint8_t>(scale), low}
                   : Cell::of_text(kJson, text = value.ToString(scale));
      });
}

int scale_of(arrow::TimeUnit::type unit) {
  return 3 * static_cast<int>(unit);
}

template <class Number>
CellSource time_of_day_cells(const arrow::Array& array) {
  const int scale = scale_of(static_cast<const arrow::TimeType&>(*array.type()).unit());
  return written_cells(
      array, kText,
      [scale, values = array.data()->GetValues<Number>(1)](std::int64_t i, std::string& text) {
        text = time_of_day_text(values[i], scale);
      });
}

// A bare count would lose its unit.
CellSource duration_cells(const arrow::Array& array) {
  const int scale = scale_of(static_cast<const arrow::DurationType&>(*array.type()).unit());
  return written_cells(array, kText,
                       [count = number_cells<std::int64_t>(array, kNumber, scale)](
                           std::int64_t i, std::string& text) {
                         append_json(count(i), text = "PT");
                         text += 'S';
                       });
}

bool is_text(std::string_view bytes) {
  return std::ranges::all_of(bytes,
                             [](char byte) { return static_cast<signed char>(byte) >= 0; }) ||
         is_utf8(bytes);
}

bool is_json(std::string_view text) {
  exporting::TextArena arena;
  std::vector<ExportMember> members;
  return exporting::JsonSplitter(arena).split(text, members).ok();
}

template <class Array>
CellSource binary_cells(const arrow::Array& array, const LeafTraits& leaf, Cell::Kind kind) {
  const auto& values = static_cast<const Array&>(array);
  if (leaf.is_uuid) {
    return written_cells(array, kText, [&values](std::int64_t i, std::string& text) {
      const std::string hex = hex_text(values.GetView(i));
      text = fmt::format("{}-{}-{}-{}-{}", hex.substr(0, 8), hex.substr(8, 4), hex.substr(12, 4),
                         hex.substr(16, 4), hex.substr(20));
    });
  }
  if (leaf.is_opaque && kind == kBytes && !leaf.is_json) {
    return written_cells(array, kJson, [&values](std::int64_t i, std::string& text) {
      text = fmt::format(R"({{"hex":"{}"}})", hex_text(values.GetView(i)));
    });
  }
  return unless_null(array, [&values, kind, has_json = leaf.is_json](std::int64_t i) {
    const std::string_view bytes = values.GetView(i);
    if (has_json && is_json(bytes)) {
      return Cell::of_text(kJson, bytes);
    }
    return Cell::of_text(kind == kText && is_text(bytes) ? kText : kBytes, bytes);
  });
}

// Writes the elements of a list or a map. Beyond the limit of a row, the rest does not matter.
template <class Array, class Write>
CellSource element_cells(const Array& lists, std::string_view brackets, const Write& write) {
  return written_cells(lists, kJson, [&lists, brackets, write](std::int64_t i, std::string& json) {
    json += brackets.front();
    for (std::int64_t k = 0; k < lists.value_length(i) && json.size() <= kRowBytesMax; ++k) {
      json += k == 0 ? "" : ",";
      write(lists.value_offset(i) + k, json);
    }
    json += brackets.back();
  });
}

template <class Array>
CellSource list_cells(const arrow::Array& array, Leaves& leaves) {
  const auto& lists = static_cast<const Array&>(array);
  return element_cells(lists, "[]",
                       [element = cells_of(*lists.values(), leaves)](
                           std::int64_t k, std::string& json) { append_json(element(k), json); });
}

// As Weir's JSON has a map: an object if its keys are strings, and otherwise pairs.
CellSource map_cells(const arrow::Array& array, Leaves& leaves) {
  const auto& maps = static_cast<const arrow::MapArray&>(array);
  const arrow::Type::type key_type = maps.keys()->type_id();
  const bool is_object =
      arrow::is_base_binary_like(key_type) || arrow::is_binary_view_like(key_type);
  const CellSource key = cells_of(*maps.keys(), leaves);
  const CellSource item = cells_of(*maps.items(), leaves);
  return element_cells(maps, is_object ? "{}" : "[]", [=](std::int64_t k, std::string& json) {
    json += is_object ? "" : "[";
    const std::size_t start = json.size();
    append_json(key(k), json);
    if (is_object && json[start] != '"') {
      throw std::runtime_error("the key of a map is no text");
    }
    append_json(item(k), json += is_object ? ':' : ',');
    json += is_object ? "" : "]";
  });
}

CellSource struct_cells(const arrow::Array& array, Leaves& leaves) {
  const auto& structs = static_cast<const arrow::StructArray&>(array);
  std::vector<std::pair<std::string, CellSource>> members;
  members.reserve(static_cast<std::size_t>(structs.num_fields()));
  for (int k = 0; k < structs.num_fields(); ++k) {
    members.emplace_back((k == 0 ? "" : ",") + json_string(array.type()->field(k)->name()) + ":",
                         cells_of(*structs.field(k), leaves));
  }
  return written_cells(array, kJson, [members](std::int64_t i, std::string& json) {
    json += '{';
    for (const auto& [label, member] : members) {
      append_json(member(i), json += label);
    }
    json += '}';
  });
}

CellSource leaf_cells(const arrow::Array& array, const LeafTraits& leaf) {
  using enum arrow::Type::type;
  switch (array.type_id()) {
    case NA:
      return [](std::int64_t /*index*/) { return Cell(); };
    case BOOL:
      return unless_null(array, [&array](std::int64_t i) {
        return Cell{kBoolean, 0, static_cast<const arrow::BooleanArray&>(array).Value(i) ? 1 : 0};
      });
    case INT8:
      return number_cells<std::int8_t>(array);
    case INT16:
      return number_cells<std::int16_t>(array);
    case INT32:
      return number_cells<std::int32_t>(array);
    case INT64:
      return number_cells<std::int64_t>(array);
    case UINT8:
      return number_cells<std::uint8_t>(array);
    case UINT16:
      return number_cells<std::uint16_t>(array);
    case UINT32:
      return number_cells<std::uint32_t>(array);
    case UINT64:
      return unsigned_cells(array);
    case HALF_FLOAT:
      return float_cells<std::uint16_t>(array, [](std::uint16_t bits) {
        return arrow::util::Float16::FromBits(bits).ToDouble();
      });
    case FLOAT:
      return float_cells<float>(array, std::identity());
    case DOUBLE:
      return float_cells<double>(array, std::identity());
    case DECIMAL32:
      return number_cells<std::int32_t>(array, kNumber, scale_of(array));
    case DECIMAL64:
      return number_cells<std::int64_t>(array, kNumber, scale_of(array));
    case DECIMAL128:
      return wide_decimal_cells<arrow::Decimal128>(array);
    case DECIMAL256:
      return wide_decimal_cells<arrow::Decimal256>(array);
    case DATE32:
      return number_cells<std::int32_t>(array, kDate);
    case TIME32:
      return time_of_day_cells<std::int32_t>(array);
    case TIME64:
      return time_of_day_cells<std::int64_t>(array);
    case DURATION:
      return duration_cells(array);
    case TIMESTAMP:
      return number_cells<std::int64_t>(
          array, leaf.is_utc ? kInstant : kLocalTime,
          scale_of(static_cast<const arrow::TimestampType&>(*array.type()).unit()));
    default:
      throw std::runtime_error("Weir cannot read the type " + array.type()->ToString());
  }
}

CellSource binary_or_leaf_cells(const arrow::Array& array, const LeafTraits& leaf) {
  const arrow::Type::type type = array.type_id();
  const Cell::Kind kind =
      arrow::is_string(type) || type == arrow::Type::STRING_VIEW ? kText : kBytes;
  if (arrow::is_binary_like(type)) {
    return binary_cells<arrow::BinaryArray>(array, leaf, kind);
  }
  if (arrow::is_large_binary_like(type)) {
    return binary_cells<arrow::LargeBinaryArray>(array, leaf, kind);
  }
  if (arrow::is_binary_view_like(type)) {
    return binary_cells<arrow::BinaryViewArray>(array, leaf, kind);
  }
  return type == arrow::Type::FIXED_SIZE_BINARY
             ? binary_cells<arrow::FixedSizeBinaryArray>(array, leaf, kind)
             : leaf_cells(array, leaf);
}

}  // namespace

CellSource cells_of(const arrow::Array& array, Leaves& leaves) {
  using enum arrow::Type::type;
  switch (array.type_id()) {
    case LIST:
      return list_cells<arrow::ListArray>(array, leaves);
    case LARGE_LIST:
      return list_cells<arrow::LargeListArray>(array, leaves);
    case FIXED_SIZE_LIST:
      return list_cells<arrow::FixedSizeListArray>(array, leaves);
    case LIST_VIEW:
      return list_cells<arrow::ListViewArray>(array, leaves);
    case LARGE_LIST_VIEW:
      return list_cells<arrow::LargeListViewArray>(array, leaves);
    case MAP:
      return map_cells(array, leaves);
    case STRUCT:
      return struct_cells(array, leaves);
    case EXTENSION:
      return cells_of(*static_cast<const arrow::ExtensionArray&>(array).storage(), leaves);
    case DICTIONARY: {
      const auto& coded = static_cast<const arrow::DictionaryArray&>(array);
      return unless_null(array, [&coded, value = cells_of(*coded.dictionary(), leaves)](
                                    std::int64_t i) { return value(coded.GetValueIndex(i)); });
    }
    default:
      break;
  }
  const LeafTraits leaf = leaves.empty() ? LeafTraits() : leaves.front();
  leaves = leaves.subspan(leaves.empty() ? 0 : 1);
  return binary_or_leaf_cells(array, leaf);
}

}  // namespace weir::parquet
