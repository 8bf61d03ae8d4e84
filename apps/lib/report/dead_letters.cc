#include "apps/lib/report/dead_letters.h"

#include "apps/lib/report/json_values.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>

namespace weir::report {
namespace {

constexpr std::size_t kLetterGroupsMax = 20;
constexpr std::size_t kCountedMessagesMax = 1000;
constexpr std::size_t kLetterNameBytesMax = 200;
constexpr std::size_t kLetterTextBytesMax = 1024;
constexpr std::size_t kHeldLettersMax = 100;

Json session_json(const StoredDeadLetter& letter) {
  if (letter.session.is_null()) {
    return {};
  }
  const ByteView name = letter.session.view();
  return is_utf8(name) ? Json(name) : Json{{"hex", hex_text(name)}};
}

// Header values are arbitrary, so their number and size are limited.
template <class Group>
Group& letter_group(std::map<std::string, Group>& groups, std::string_view name) {
  const std::string key(name.substr(0, kLetterNameBytesMax));
  return groups[groups.size() < kLetterGroupsMax || groups.contains(key) ? key : "other"];
}

class DeadLetterSummary {
 public:
  DeadLetterSummary(const DeadLetterQuery& query, SchemaRegistry* registry)
      : query_(query), values_("auto", registry) {}

  void add(const StoredDeadLetter& letter) {
    counts_.add(letter);
    Reason& reason = letter_group(reasons_, letter.reason);
    reason.counts.add(letter);
    ErrorClass& error = letter_group(reason.errors, letter.error_class);
    ++error.count;
    error.message = letter.error_message.substr(0, kLetterTextBytesMax);
    // A message that is cut or altered in a response could not select its records.
    if (const std::string message(letter.error_message);
        !message.empty() && message.size() <= kLetterTextBytesMax && is_utf8(message) &&
        (reason.messages.size() < kCountedMessagesMax || reason.messages.contains(message))) {
      reason.messages[message].add(letter);
    }
    if (!is_listed(letter) || !next_.empty()) {
      return;
    }
    if (letters_.size() < query_.letters_max) {
      letters_.push_back(listed_json(letter));
    } else {
      next_ =
          fmt::format("{}.{}", letter.partition.partition.value(), letter.record.offset.value());
    }
  }

  Json take_json(const Status& failure) {
    Json json = {{"topic", query_.topic}};
    add_counts_json(json, counts_);
    add_completeness_json(json, failure);
    json["reasons"] = array_of(reasons_, reason_json);
    json["letters"] = std::move(letters_);
    json["next"] = null_if_empty(next_);
    return json;
  }

 private:
  struct ErrorClass {
    std::uint64_t count = 0;
    std::string message;  // of the last one
  };
  struct Reason {
    DeadLetterCounts counts;
    std::map<std::string, ErrorClass> errors;
    std::map<std::string, DeadLetterCounts> messages;
  };

  static Json messages_json(const Reason& reason) {
    std::vector<std::pair<std::string, DeadLetterCounts>> ranked(reason.messages.begin(),
                                                                 reason.messages.end());
    std::ranges::stable_sort(ranked, std::greater(), [](const auto& one) {
      return std::pair(one.second.pending, one.second.redriven + one.second.discarded);
    });
    ranked.resize(std::min(ranked.size(), kLetterGroupsMax));
    return array_of(ranked, [](const auto& one) {
      Json json = {{"errorMessage", one.first}};
      add_counts_json(json, one.second);
      return json;
    });
  }

  static Json reason_json(const std::pair<const std::string, Reason>& reason) {
    Json json = {{"reason", reason.first}};
    add_counts_json(json, reason.second.counts);
    json["errors"] = array_of(reason.second.errors, [](const auto& error) {
      return Json{{"errorClass", error.first},
                  {"count", wide(error.second.count)},
                  {"errorMessage", error.second.message}};
    });
    json["messages"] = messages_json(reason.second);
    return json;
  }

  bool is_listed(const StoredDeadLetter& letter) const {
    return std::pair(letter.partition.partition.value(), letter.record.offset) >= query_.first &&
           query_.filter.matches(letter) &&
           (!query_.state || dead_letter_state(letter) == *query_.state);
  }

  Json listed_json(StoredDeadLetter letter) {
    letter.error_message = letter.error_message.substr(0, kLetterTextBytesMax);
    Json json = dead_letter_json(letter);
    json["state"] = dead_letter_state(letter);
    json["origin"] = letter.is_from_pipeline ? "pipeline" : "session";
    json["timestamp"] = wide(letter.record.timestamp);
    const std::string_view text = letter.source_offset;
    std::int64_t offset = -1;
    std::from_chars(text.data(), text.data() + text.size(), offset);
    json["sourceTopic"] = letter.source ? Json(letter.source->topic) : Json();
    json["sourcePartition"] = letter.source ? Json(letter.source->partition.value()) : Json();
    json["sourceOffset"] = letter.source && offset >= 0 ? wide(offset) : Json();
    values_.use_topic(letter.source ? letter.source->topic : std::string());
    json["value"] =
        field_json(values_.decode(letter.record.value, letter.record.headers, kLetterTextBytesMax));
    return json;
  }

  const DeadLetterQuery& query_;
  FieldDecoder values_;
  DeadLetterCounts counts_;
  std::map<std::string, Reason> reasons_;
  Json letters_ = Json::array();
  std::string next_;
};

Json redrive_warnings(bool has_sessions, bool has_pipelines) {
  Json warnings = Json::array();
  if (has_sessions) {
    warnings.push_back(
        "Redriven records are processed after any newer records of their session, unless it is "
        "quarantined.");
  }
  if (has_pipelines) {
    warnings.push_back(
        "A pipeline processes a redriven record from its source again, including the operators "
        "before the one that failed. The record keeps its timestamp, so a closed window drops it.");
  }
  return warnings;
}

}  // namespace

std::string source_text(const StoredDeadLetter& letter) {
  return letter.source ? fmt::format("{}/{}", letter.source->to_string(), letter.source_offset)
                       : std::string();
}

std::string_view dead_letter_state(const StoredDeadLetter& letter) {
  if (letter.is_discarded) {
    return "discarded";
  }
  return letter.is_redriven ? "redriven" : "pending";
}

Json dead_letter_json(const StoredDeadLetter& letter) {
  return {{"topic", letter.partition.topic},
          {"partition", letter.partition.partition.value()},
          {"offset", wide(letter.record.offset)},
          {"session", session_json(letter)},
          {"reason", letter.reason},
          {"attempts", letter.attempts},
          {"eventId", letter.event_id},
          {"source", source_text(letter)},
          {"errorClass", letter.error_class},
          {"errorMessage", letter.error_message},
          {"redriveCount", letter.redrive_count},
          {"valueOmitted", letter.is_value_omitted},
          {"redriven", letter.is_redriven},
          {"discarded", letter.is_discarded}};
}

Json redrive_result_json(const RedriveOptions& options, const RedriveResult& result) {
  return {{"topic", options.topic},
          {"redriven", wide(result.redriven)},
          {"already", wide(result.already)},
          {"held", wide(result.held)},
          {"executed", options.executes}};
}

Json discard_result_json(const DiscardOptions& options, const DiscardResult& result) {
  return {{"topic", options.topic},
          {"discarded", wide(result.records)},
          {"sessions", wide(result.sessions)},
          {"held", wide(result.held)},
          {"executed", options.executes}};
}

std::vector<std::string> discard_obstacles(const DiscardResult& result) {
  std::vector<std::string> clauses;
  if (result.held > 0) {
    clauses.push_back(fmt::format(
        "{} session{} cannot be released, because the dead-letter topic lacks the record's key or "
        "value",
        result.held, result.held == 1 ? "" : "s"));
  }
  if (result.kept > 0) {
    clauses.push_back(fmt::format(
        "{} selected record{} in quarantine, which is given up from its first record on; select "
        "that one or the whole session",
        result.kept, result.kept == 1 ? " stays" : "s stay"));
  }
  return clauses;
}

void DeadLetterCounts::add(const StoredDeadLetter& letter) {
  if (letter.is_discarded) {
    ++discarded;
  } else {
    ++(letter.is_redriven ? redriven : pending);
  }
}

void add_counts_json(Json& object, const DeadLetterCounts& counts) {
  object["total"] = wide(counts.pending + counts.redriven + counts.discarded);
  object["pending"] = wide(counts.pending);
  object["redriven"] = wide(counts.redriven);
  object["discarded"] = wide(counts.discarded);
}

void add_completeness_json(Json& object, const Status& failure) {
  object["complete"] = failure.ok();
  object["error"] = failure.ok() ? Json() : Json(failure.error().message());
}

Result<Json> dead_letter_topic_json(BoundedBackend& log, SchemaRegistry* registry,
                                    const DeadLetterQuery& query) {
  DeadLetterSummary summary(query, registry);
  const Status read = read_dead_letters(log, query.topic, {}, [&](const StoredDeadLetter& letter) {
    summary.add(letter);
    return Status();
  });
  if (!read.ok() && read.error().code() == Errc::kUnknownTopic) {
    return read.error();
  }
  return summary.take_json(read);
}

Result<Json> run_redrive(BoundedBackend& log, const RedriveOptions& options) {
  RedriveResult counted;
  std::map<std::string, std::uint64_t> targets;
  Json held_letters = Json::array();
  bool has_sessions = false;
  bool has_pipelines = false;
  const auto count = [&](const StoredDeadLetter& letter, std::string_view held) {
    if (held.empty()) {
      ++counted.redriven;
      ++targets[std::string(letter.destination)];
      (letter.is_from_pipeline ? has_pipelines : has_sessions) = true;
    } else if (++counted.held <= kHeldLettersMax) {
      held_letters.push_back({{"partition", letter.partition.partition.value()},
                              {"offset", wide(letter.record.offset)},
                              {"session", session_json(letter)},
                              {"why", held}});
    }
  };
  std::vector<std::string> warnings;
  RedriveOptions reporting = options;
  reporting.on_warning = [&](const std::string& text) { warnings.push_back(text); };
  const Result<RedriveResult> result = redrive_dead_letters(log, reporting, count);
  if (!result.ok() && !log.has_interrupted(result.status())) {
    return result.error();
  }
  Json json = redrive_result_json(options, result.ok() ? *result : counted);
  if (!result.ok()) {
    json["already"] = nullptr;
  }
  json["complete"] = result.ok();
  json["targets"] = array_of(targets, [](const auto& target) {
    return Json{{"topic", target.first}, {"records", wide(target.second)}};
  });
  json["heldLetters"] = std::move(held_letters);
  json["warnings"] = redrive_warnings(has_sessions, has_pipelines);
  for (const std::string& text : warnings) {
    json["warnings"].push_back("Note: " + text + ".");
  }
  return json;
}

Result<Json> run_discard(BoundedBackend& log, const RedriveOptions& options) {
  std::vector<std::string> warnings;
  RedriveOptions reporting = options;
  reporting.on_warning = [&](const std::string& text) { warnings.push_back(text); };
  const Result<DiscardResult> result = discard_dead_letters(log, reporting);
  if (log.has_interrupted(result.status())) {
    return Error(result.error())
        .with_context(fmt::format("{}use `weir dlq discard` for a topic of this size",
                                  options.executes ? "some records may be discarded; " : ""));
  }
  WEIR_TRY(result.status());
  Json json = discard_result_json({.topic = options.topic, .executes = options.executes}, *result);
  json["kept"] = wide(result->kept);
  std::ranges::move(discard_obstacles(*result), std::back_inserter(warnings));
  json["warnings"] =
      array_of(warnings, [](const std::string& text) { return "Note: " + text + "."; });
  return json;
}

}  // namespace weir::report
