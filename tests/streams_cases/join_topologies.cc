#include "operators/join/stream_join.h"
#include "tests/streams_cases/family.h"
#include "tests/streams_cases/table_stores.h"

#include <array>

// ttj, fkj, ssj, stj, sgj and the other topologies with a global table

namespace weir::streams_cases::join_topologies {
namespace {

using std::chrono::milliseconds;
using TextTable = Table<Text, MaybeText>;
using TextStream = Stream<MaybeText, MaybeText>;
using TextStore = KvStore<Text, Text>;
constexpr Topic<Text, Text> kOut{"out"};

struct Concatenate {
  const char* separator = "-";
  bool with_key = false;

  static Text show(const Text& value) { return value; }
  static Text show(const Text* value) { return value == nullptr ? "null" : *value; }
  Text operator()(const MaybeText& key, const auto& left, const auto& right) const {
    return (with_key ? printed(key) + ":" : "") + show(left) + separator + show(right);
  }
};

MaybeText same_key(const MaybeText& key, const MaybeText& /*value*/) {
  return key;
}

TextStream stream_of(StreamBuilder& builder, std::string_view topic) {
  return builder.from(Topic<MaybeText, MaybeText>{topic});
}

Result<TextTable> table_of(StreamBuilder& builder, const Text& topic, const Params& params,
                           const Text& parameter) {
  return source_table<Text>(builder, topic, params.text(parameter, "none"), topic + "-store");
}

TextTable join_tables(const TextTable& left, const TextTable& right, const Text& kind,
                      TextStore store) {
  if (kind == "inner") {
    return left.join(right, Concatenate(), store);
  }
  return kind == "left" ? left.left_join(right, Concatenate(), store)
                        : left.outer_join(right, Concatenate(), store);
}

TextStore result_store(const Params& params) {
  return {params.flag("materialized") ? "result" : ""};
}

void write_table(const TextTable& table, const Params& params) {
  if (params.text("down", "none") == "count") {
    table.group_by([](const Text& value) { return std::pair(value, value); })
        .named("re")
        .count(KvStore<Text, Long>{"cnt"})
        .to_stream()
        .to(Topic<Text, Long>{"counts"});
  }
  table.to_stream().to(kOut);
}

Result<Topology> build_table_join(const Description& description) {
  const Params& params = description.params;
  StreamBuilder builder(description.builder);
  WEIR_TRY_ASSIGN(TextTable left, table_of(builder, "l", params, "left"));
  WEIR_TRY_ASSIGN(const TextTable right, table_of(builder, "r", params, "right"));
  if (params.flag("filterLeft")) {
    left = left.filter([](const Text& value) { return !value.starts_with('z'); });
  }
  TextTable result = join_tables(left, right, params.text("join", ""), result_store(params));
  if (const MaybeText then = params.text("then")) {
    WEIR_TRY_ASSIGN(const TextTable third, table_of(builder, "x", params, "third"));
    result = join_tables(result, third, *then, {});
  }
  write_table(result, params);
  return std::move(builder).build();
}

Result<Topology> build_foreign_key_join(const Description& description) {
  const Params& params = description.params;
  StreamBuilder builder(description.builder);
  WEIR_TRY_ASSIGN(const TextTable left, table_of(builder, "l", params, "left"));
  WEIR_TRY_ASSIGN(const TextTable right, table_of(builder, "r", params, "right"));
  const auto foreign_key = [uses_key = params.flag("extractorWithKey")](const Text& key,
                                                                        const Text& value) {
    const MaybeText part = part_before(value, '|');
    return uses_key && part == "KEY" ? MaybeText(key) : part;
  };
  const Concatenate joiner{"+"};
  write_table(params.text("join") == "inner"
                  ? left.join_on(right, foreign_key, joiner, "j", result_store(params))
                  : left.left_join_on(right, foreign_key, joiner, "j", result_store(params)),
              params);
  return std::move(builder).build();
}

StreamJoined stream_join_options(const Description& description) {
  const Params& params = description.params;
  const Text optimization = description.config.text("topology.optimization", "none");
  const Text interval =
      description.config.text("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", "0");
  return {.name = "j",
          .store_name = "js",
          .emit_unmatched = params.text("windows") == "old" ? EmitUnmatched::kImmediately
                                                            : internal::kEmitAsInKafkaStreams,
          .emit_interval = milliseconds(std::stoll(interval)),
          .single_store = params.flag("self") && !params.flag("selfMapped") &&
                          !params.flag("rekey") &&
                          (optimization == "all" || optimization.find("self.join") != Text::npos),
          .strict_retention = params.text("store") == "memory"};
}

Result<Topology> build_stream_join(const Description& description) {
  const Params& params = description.params;
  StreamBuilder builder(description.builder);
  TextStream left = stream_of(builder, "l");
  TextStream right = params.flag("self") ? left : stream_of(builder, "r");
  if (params.flag("selfMapped")) {
    right = right.map_values([](const MaybeText& value) { return value; });
  }
  if (params.flag("rekey")) {
    left = left.select_key(same_key);
    right = params.flag("self") ? right : right.select_key(same_key);
  }
  const auto duration = [&](const char* name) {
    return milliseconds(params.number(name).value_or(0));
  };
  const JoinWindows windows(duration("before"), duration("after"), duration("grace"));
  const Concatenate joiner{.with_key = params.flag("withKey")};
  const StreamJoined options = stream_join_options(description);
  const Text kind = params.text("join", "");
  if (kind == "inner") {
    left.join(right, windows, joiner, options).to(kOut);
  } else if (kind == "left") {
    left.left_join(right, windows, joiner, options).to(kOut);
  } else {
    left.outer_join(right, windows, joiner, options).to(kOut);
  }
  return std::move(builder).build();
}

Result<Topology> build_stream_table_join(const Description& description) {
  const Params& params = description.params;
  StreamBuilder builder(description.builder);
  TextStream stream = stream_of(builder, "l");
  if (params.flag("rekey")) {
    stream = stream.select_key(same_key);
  }
  WEIR_TRY_ASSIGN(const TextTable table, table_of(builder, "r", params, "table"));
  const Joined options{"j", std::optional<milliseconds>(params.number("grace"))};
  const Concatenate joiner{.with_key = params.flag("withKey")};
  if (params.text("join") == "inner") {
    stream.join(table, joiner, options).to(kOut);
  } else {
    stream.left_join(table, joiner, options).to(kOut);
  }
  return std::move(builder).build();
}

Result<Topology> build_global_join(const Description& description) {
  const Params& params = description.params;
  StreamBuilder builder(description.builder);
  const TextStream stream = stream_of(builder, "l");
  const auto table = builder.global_table_from(Topic<Text, Text>{"g"}, TextStore{"g-store"});
  const auto table_key = [by_value = params.text("by") == "value"](const MaybeText& key,
                                                                   const Text& value) {
    return by_value ? part_before(value, ':') : key;
  };
  const Concatenate joiner{.with_key = params.flag("withKey")};
  if (params.text("join") == "inner") {
    stream.join(table, table_key, joiner).to(kOut);
  } else {
    stream.left_join(table, table_key, joiner).to(kOut);
  }
  return std::move(builder).build();
}

Result<Topology> build_global_of_numbers(const Description& description) {
  StreamBuilder builder(description.builder);
  const TextStream stream = stream_of(builder, "in");
  stream
      .left_join(builder.global_table_from(Topic<Text, Long>{"g"}), same_key,
                 [](const Text& value, const Long* number) {
                   return value + "/" + (number == nullptr ? "null" : std::to_string(*number));
                 })
      .to(kOut);
  return std::move(builder).build();
}

constexpr TextStore kGlobalStore{"gs"};

class GlobalLookup final : public Processor<Text, MaybeText> {
 public:
  void init(Context& context) override { context_ = &context; }
  void process(const Input& record) override {
    const MaybeText row = context_->global_store(kGlobalStore).get(record.key);
    context_->forward(
        {record.key, printed(record.value) + "/" + printed(row), record.timestamp, record.headers});
  }

 private:
  Context* context_ = nullptr;
};

Result<Topology> build_global_lookup(const Description& description) {
  StreamBuilder builder(description.builder);
  builder.from(Topic<Text, MaybeText>{"in"})
      .named("s")
      .process([] { return std::make_unique<GlobalLookup>(); })
      .named("p")
      .to(kOut, "o");
  builder.global_table_from(Topic<Text, Text>{"g"}, kGlobalStore).named("gp", "gsrc");
  return std::move(builder).build();
}

constexpr std::array kOps{
    OpBuilder{"ttj", build_table_join},
    OpBuilder{"fkj", build_foreign_key_join},
    OpBuilder{"ssj", build_stream_join},
    OpBuilder{"stj", build_stream_table_join},
    OpBuilder{"sgj", build_global_join},
    OpBuilder{"err.deserGlobal", build_global_of_numbers},
    OpBuilder{"papi.globalStore", build_global_lookup},
};
const bool kRegistered = register_family({.ops = kOps});

}  // namespace
}  // namespace weir::streams_cases::join_topologies
