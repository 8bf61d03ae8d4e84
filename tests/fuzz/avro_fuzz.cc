#include "tests/fuzz/fuzz.h"

#include <weir/runtime/assert.h>
#include <weir/state/schemas/avro_value.h>
#include <weir/state/schemas/described_avro.h>

// An input is a writer's schema, a reader's schema and a value, separated by line feeds. The value
// is read as binary and as JSON. The whole input is also read into a described struct.
namespace weir::avro::fuzzing {

enum class Side { kBuy, kSell };
BOOST_DESCRIBE_ENUM(Side, kBuy, kSell)

struct Trade {
  std::int16_t id = 0;
  std::optional<Side> side;
  std::variant<float, Decimal<30, 2>, std::chrono::sys_seconds> price;
  std::map<std::string, std::set<std::string>> tags;
  std::vector<Trade> legs;
};
BOOST_DESCRIBE_STRUCT(Trade, (), (id, side, price, tags, legs))

constexpr Limits kLimits{.bytes_max = 1U << 16U, .items_max = 2000};

std::string_view take_line(std::string_view& rest) {
  const std::string_view line = rest.substr(0, rest.find('\n'));
  rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  return line;
}

void check_value(const Result<Value>& value) {
  if (!value.ok()) {
    return;
  }
  WEIR_ASSERT(Value::decode(Resolver(value->schema()), value->bytes()).value() == *value);
  for (const auto& [name, part] : value->view().entries()) {
    WEIR_ASSERT(!part.to_json().empty());
  }
  // A decimal can have more digits than its precision, which JSON input refuses.
  const std::string json = value->to_json();
  const Result<Value> again = Value::from_json(value->schema(), json);
  WEIR_ASSERT(again.ok() ? again->to_json() == json
                         : again.error().message().find("decimal") != std::string::npos);
}

void check_struct(const Resolver& resolver, ByteView bytes) {
  if (const Result<Trade> trade = decode<Trade>(resolver, bytes); trade.ok()) {
    std::string written;
    WEIR_ASSERT(encode(*trade, written).ok());
    WEIR_ASSERT(decode<Trade>(Resolver(resolver.reader()), written).ok());
  }
}

void check(std::string_view input) {
  static const Resolver own(*schema_of<Trade>(), kLimits);
  check_struct(own, input);
  const Result<Schema> writer = Schema::parse(take_line(input));
  const Result<Schema> reader = Schema::parse(take_line(input));
  if (!writer.ok()) {
    return;
  }
  WEIR_ASSERT(incompatibilities(*writer, *writer).empty());
  check_value(Value::from_json(*writer, input));
  const Result<Value> value = Value::decode(Resolver(*writer, kLimits), input);
  check_value(value);
  const Schema& target = reader.ok() ? *reader : own.reader();
  const Result<Resolver> resolver = Resolver::create(target, *writer, kLimits);
  WEIR_ASSERT(resolver.ok() || !incompatibilities(target, *writer).empty());
  if (resolver.ok()) {
    check_value(Value::decode(*resolver, input));
    if (!reader.ok()) {
      check_struct(*resolver, input);
    }
  }
}

}  // namespace weir::avro::fuzzing

// The defaults of a schema can expand to 4 MiB, and a value from JSON to 64 MiB.
std::size_t weir::fuzz::allocation_max(std::size_t input) {
  return (std::size_t{256} << 20U) + small_allocation_max(input);
}

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer requires this name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  weir::avro::fuzzing::check(std::string(data, data + size));
  return 0;
}
