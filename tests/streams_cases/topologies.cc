#include "tests/streams_cases/topologies.h"

#include "tests/streams_cases/family.h"

#include <fmt/format.h>

#include <utility>

namespace weir::streams_cases {

namespace {

Result<const OpBuilder*> find_builder(std::string_view op) {
  for (const Family& family : families()) {
    for (const OpBuilder& builder : family.ops) {
      if (builder.op == op) {
        return &builder;
      }
    }
  }
  return unknown(fmt::format("op '{}'", op));
}

// These select between internal formats of Kafka Streams and do not change results.
bool is_format_setting(std::string_view name) {
  return name == "topology.optimization" || name == "dsl.store.format";
}

// Kafka's classes that go on: LogAndContinueExceptionHandler and the like.
ErrorResponse response_of(std::string_view handler) {
  return handler.find("Continue") == std::string_view::npos ? ErrorResponse::kFail
                                                            : ErrorResponse::kContinue;
}

Result<InvalidTimestamp> invalid_timestamp_of(std::string_view extractor) {
  if (extractor.ends_with(".LogAndSkipOnInvalidTimestamp")) {
    return InvalidTimestamp::kSkip;
  }
  if (extractor.ends_with(".UsePartitionTimeOnInvalidTimestamp")) {
    return InvalidTimestamp::kUsePartitionTime;
  }
  return unknown(fmt::format("timestamp extractor '{}'", extractor));
}

Result<testing::TopologyTestDriver::Options> driver_options(const Json& config,
                                                            const std::vector<std::string>& names) {
  testing::TopologyTestDriver::Options options;
  for (const std::string& name : names) {
    const Json& value = config.at(name);
    const std::string text = value.is_string() ? value.get<std::string>() : value.dump();
    if (name == "statestore.cache.max.bytes") {
      options.cache_bytes_max = std::stoul(text);
    } else if (name == "errors.dead.letter.queue.topic.name") {
      options.errors.dead_letter_topic = text;
    } else if (name == "deserialization.exception.handler") {
      options.errors.deserialization = response_of(text);
    } else if (name == "processing.exception.handler") {
      options.errors.processing = response_of(text);
    } else if (name == "production.exception.handler") {
      options.errors.production = response_of(text);
    } else if (name == "default.timestamp.extractor") {
      WEIR_TRY_ASSIGN(options.errors.invalid_timestamp, invalid_timestamp_of(text));
    } else if (!is_format_setting(name)) {
      return unknown(fmt::format("setting '{}'", name));
    }
  }
  return options;
}

Result<Built> build_described(const TopologyRow& row) {
  WEIR_TRY_ASSIGN(const OpBuilder* builder, find_builder(row.op));
  const Description description{row.op,  Params(row.params),       row.in,
                                row.out, {.require_names = false}, Params(row.config)};
  WEIR_TRY_ASSIGN(Topology topology, builder->build(description));
  WEIR_TRY_ASSIGN(testing::TopologyTestDriver::Options driver,
                  driver_options(row.config, description.config.not_asked()));
  const std::vector<std::string> left = description.params.not_asked();
  if (!left.empty()) {
    return unknown(fmt::format("parameter '{}' of op '{}'", left.front(), row.op));
  }
  return Built{std::move(topology), std::move(driver)};
}

}  // namespace

Params::Params(Json object) : Params(std::move(object), "", std::make_shared<Names>()) {}

Params::Params(Json object, std::string prefix, std::shared_ptr<Names> asked)
    : object_(std::move(object)), prefix_(std::move(prefix)), asked_(std::move(asked)) {}

const Json* Params::find(const std::string& name) const {
  asked_->insert(prefix_ + name);
  const auto found = object_.find(name);
  return found == object_.end() ? nullptr : &*found;
}

std::optional<std::string> Params::text(const std::string& name) const {
  const Json* value = find(name);
  return value == nullptr ? std::nullopt : std::optional(value->get<std::string>());
}

std::string Params::text(const std::string& name, std::string_view otherwise) const {
  return text(name).value_or(std::string(otherwise));
}

std::optional<std::int64_t> Params::number(const std::string& name) const {
  const Json* value = find(name);
  return value == nullptr ? std::nullopt : std::optional(value->get<std::int64_t>());
}

bool Params::flag(const std::string& name) const {
  const Json* value = find(name);
  return value != nullptr && value->get<bool>();
}

std::optional<Params> Params::object(const std::string& name) const {
  const Json* value = find(name);
  return value == nullptr ? std::nullopt
                          : std::optional(Params(*value, prefix_ + name + ".", asked_));
}

std::vector<Params> Params::objects(const std::string& name) const {
  std::vector<Params> list;
  if (const Json* value = find(name); value != nullptr) {
    for (const Json& element : *value) {
      list.push_back(Params(element, prefix_ + name + ".", asked_));
    }
  }
  return list;
}

std::vector<std::string> Params::not_asked() const {
  std::vector<std::string> names;
  collect(names);
  return names;
}

void Params::collect(std::vector<std::string>& names) const {
  for (const auto& [name, value] : object_.items()) {
    if (!asked_->contains(prefix_ + name)) {
      names.push_back(prefix_ + name);
      continue;
    }
    const Json list = value.is_array() ? value : Json::array({value});
    for (const Json& element : list) {
      if (element.is_object()) {
        Params(element, prefix_ + name + ".", asked_).collect(names);
      }
    }
  }
}

Error not_supported(std::string_view what) {
  return {Errc::kUnsupported, fmt::format("not supported yet: {}", what)};
}

Error unknown(std::string_view what) {
  return {Errc::kUnsupported, fmt::format("unknown {}", what)};
}

Result<Built> build_topology(const TopologyRow& row) {
  try {  // nlohmann-json and std::stoul report by exceptions
    return build_described(row);
  } catch (const std::exception& exception) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("op '{}' has bad parameters: {}", row.op, exception.what()));
  }
}

}  // namespace weir::streams_cases
