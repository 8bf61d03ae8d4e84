// The program of own_options_test.py, main_schemas_test.py and main_follow_test.py. It copies the
// large ticks, in the format that --kind names, and sums the sizes of each symbol and window.

#include <weir/export/file_destination.h>
#include <weir/main/jobs.h>
#include <weir/state/schemas/avro_serde.h>
#include <weir/state/schemas/json_schema_serde.h>
#include <weir/state/schemas/protobuf_registry_serde.h>

#include <fmt/format.h>

#include <cstdlib>
#include <shop/tick.pb.h>

struct AvroTick {
  std::string symbol;
  std::int64_t size = 0;
  std::chrono::sys_time<std::chrono::milliseconds> at;
};
BOOST_DESCRIBE_STRUCT(AvroTick, (), (symbol, size, at))
struct JsonTick : AvroTick {};
BOOST_DESCRIBE_STRUCT(JsonTick, (AvroTick), ())

template <>
struct weir::Serde<AvroTick> : weir::AvroSerde<AvroTick> {};
template <>
struct weir::Serde<JsonTick> : weir::JsonSchemaSerde<JsonTick> {};
template <>
struct weir::Serde<shop::Tick> : weir::ProtobufSerde<shop::Tick> {};

namespace {

template <class T>
weir::Stream<std::string, std::int64_t> read_sizes(weir::Program& program) {
  const auto size_of = [](const T& tick) -> std::int64_t { return std::invoke(&T::size, tick); };
  const auto ticks = program.builder.from(weir::Topic<std::string, T>{"ticks"}, &T::at);
  if (const std::int64_t large = program.option("large", 0, "Copy the ticks from this size on");
      large > 0) {
    ticks.filter([=](const T& tick) { return size_of(tick) >= large; })
        .to(weir::Topic<std::string, T>{"large"});
  }
  if (const std::string folder = program.option("export", "", "Export those ticks to this folder");
      !folder.empty()) {
    program.add_job(weir::export_job(weir::make_file_destination({folder}), {.topic = "large"}));
  }
  return ticks.map_values(size_of);
}

void add_sums(weir::Program& program, const weir::Stream<std::string, std::int64_t>& sizes) {
  const auto window = program.option("window", std::chrono::minutes(1), "Length of a window");
  if (!program.option("sums", true, "Sum the sizes")) {
    return;
  }
  sizes.repartition("by-symbol")
      .group_by_key()
      .windowed_by(weir::TimeWindows::tumbling(window, weir::Grace{std::chrono::seconds(0)}))
      .emit(weir::Emit::kOnClose)
      .reduce("sums", std::plus<>())
      .to("sums");
}

// Answers each line with the values of its options, or with what the registry knows.
void add_echo(weir::Program& program) {
  std::string values = fmt::format(
      "{} {} {} {} {} {}", program.option("loud", false), program.option("small", std::int8_t{-3}),
      program.option("count", 7U), program.option("ratio", 0.5), program.option("label", "none"),
      program.option("limit", std::chrono::minutes(30), "The longest ride").count());
  if (const char* const name = std::getenv("FURTHER_OPTION")) {
    program.option(name, 1);
  }
  const auto registry = program.schema_registry();
  using Lines = weir::Topic<std::optional<std::string>, std::string>;
  program.builder.from(Lines{"lines"})
      .map_values([registry, values = std::move(values)](const std::string& line) {
        const auto schema = registry->schema_version(line, weir::SchemaRegistry::kLatestVersion);
        const std::string known = schema.ok() ? (*schema)->definition.text : "unknown";
        return line == "options" ? values : known;
      })
      .to(Lines{"answers"});
}

}  // namespace

int main(int argc, char** argv) {
  return weir::run_main(argc, argv, {.application_id = "ticks"}, [](auto& program) {
    const std::string kind = program.option("kind", "echo", "echo, bare, protobuf, avro or json");
    if (kind == "bare") {
      add_sums(program, read_sizes<shop::BareTick>(program));
    } else if (kind == "protobuf") {
      add_sums(program, read_sizes<shop::Tick>(program));
    } else if (kind == "avro") {
      add_sums(program, read_sizes<AvroTick>(program));
    } else if (kind == "json") {
      add_sums(program, read_sizes<JsonTick>(program));
    } else {
      add_echo(program);
    }
  });
}
