#include "apps/lib/main/follow_service.h"

#include "apps/lib/cli/saved_value.h"
#include "apps/lib/import/core/history_config.h"
#include "apps/lib/main/followed_input.h"
#include "apps/lib/main/live_results.h"
#include "apps/lib/main/load_command.h"

#include <weir/operators/internal/row_number.h>

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <utility>

namespace weir::main_program {
namespace {

// Its records are described in docs/internals/formats/follow.md.
constexpr const char* kFollowPositionsTopic = "weir-follow-positions";

// Sends the followed file to its topic, each line once.
class FollowFeeder final : public cli::Feeder {
 public:
  FollowFeeder(Backend& log, std::shared_ptr<FollowedInput> input,
               const internal::UserTopics& topics, SerdeEnvironment serdes,
               const cli::StreamOptions& options)
      : log_(log),
        input_(std::move(input)),
        options_(options),
        records_(topic_, topics.inputs.at(topic_), std::move(serdes)),
        numbers_rows_(topics.has_ordered_topics) {}

  // Before the application starts, the backlog can be sent in batches, and the lines that a crash
  // has left out of some partitions are not yet late.
  Status preload(log::Producer& producer) override {
    WEIR_TRY(create_missing_topics(log_.admin(), {{topic_, cli::history_config()}},
                                   options_.partitions.value_or(1)));
    WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(topic_));
    is_spread_ = topic.partitions > 1 && input_->file().key_of != nullptr;
    if (input_->is_pipe()) {
      return {};
    }
    WEIR_TRY_ASSIGN(cli::FollowPosition position,
                    cli::FollowPosition::open(log_, producer,
                                              {kFollowPositionsTopic, topic_, input_->file().path,
                                               "records", "data directory"}));
    WEIR_TRY(position.restore());
    position_.emplace(std::move(position));
    cli::WriteOrder order([this] { return name_if_running(log_.admin(), options_.application_id); },
                          cli::WriteOrder::Times::kKnown, input_->notices());
    return send(producer, order,
                options_.until_end ? FollowedInput::End::kPresent : FollowedInput::End::kBacklog);
  }

  Status run(log::Producer& producer, const std::string& /*topic*/) override {
    cli::WriteOrder order;
    return options_.until_end && !input_->is_pipe()
               ? Status()
               : send(producer, order, FollowedInput::End::kNever);
  }

  void stop() override { input_->stop(); }

 private:
  Status send(log::Producer& producer, cli::WriteOrder& order, FollowedInput::End end) {
    WEIR_TRY_ASSIGN(cli::Backfill backfill,
                    cli::Backfill::open(log_.admin(), producer, input_->notices(), {topic_}));
    const auto send_row = [&](const SortedInput::Record& row) -> Status {
      time_ = std::max(time_, row.timestamp);
      const bool has_time = row.event_time.timestamp >= 0;
      WEIR_TRY(is_spread_
                   ? order.await_turn(
                         producer, has_time ? row.event_time : internal::ExactTime{time_},
                         {topic_, has_time && numbers_rows_ ? row.key.view_or_empty() : ByteView()})
                   : Status());
      Headers headers;
      if (is_spread_ && numbers_rows_) {
        internal::add_row_number(internal::wrapped_row_number(row.line), headers);
      }
      if (position_.has_value()) {
        headers.add(cli::FollowPosition::kHeader, ByteView(position_->header(row.line)));
      }
      NullableBytes key = row.key;
      NullableBytes value = row.value;
      WEIR_TRY(records_.convert(key, value, headers));
      return backfill.send({topic_, {}, key, value, time_, headers.view()}, 0);
    };
    const Status sent = input_->run(end, position_.has_value() ? &*position_ : nullptr, send_row);
    const Status flushed = producer.flush();
    return sent.ok() ? flushed : sent;
  }

  Backend& log_;
  const std::shared_ptr<FollowedInput> input_;
  const std::string& topic_ = input_->file().topic;
  const cli::StreamOptions& options_;
  TopicRecords records_;
  const bool numbers_rows_;
  bool is_spread_ = false;  // over several partitions
  std::optional<cli::FollowPosition> position_;
  Timestamp time_ = 0;
};

// Prints the outputs, and saves how far. After a crash, the last lines can be printed again.
class FollowDisplay final : public cli::ResultDisplay {
 public:
  FollowDisplay(const std::string& program, const Topology& topology, AppOptions settings,
                const cli::CommonOptions& common, const FileOptions& files)
      : topology_(topology),
        settings_(std::move(settings)),
        outputs_(internal::user_topics(topology).outputs),
        printer_(program, settings_, common, files) {}

  Status open(Backend& log, const ApplicationFolder& application) override {
    results_.reset();
    saved_.reset();
    WEIR_TRY_ASSIGN(producer_, log::Producer::open(log, {}));
    WEIR_TRY_ASSIGN(saved_, cli::SavedValue::open(log, *producer_, kFollowPositionsTopic,
                                                  "printed " + application.application_id));
    WEIR_TRY(saved_->load());
    // What the topics had before the first run is not a result of the file.
    WEIR_TRY_ASSIGN(LiveResults::Positions start, saved_->value().empty()
                                                      ? LiveResults::ends_of(log.admin(), outputs_)
                                                      : parse(saved_->value()));
    results_.emplace(log, printer_, topology_,
                     SerdeEnvironment{settings_.schema_registry, settings_.serde_settings},
                     std::move(start));
    return save();
  }

  // The application waits out an outage too.
  Status update() override {
    const Status shown = load();
    return shown.ok() || is_retriable(shown.error().code()) ? Status() : shown;
  }
  Status load() override {
    WEIR_TRY(results_->print(outputs_));
    return save();
  }
  Status print() override { return {}; }

 private:
  static Result<LiveResults::Positions> parse(const std::string& text) {
    std::istringstream in(text);
    int version = 0;
    in >> version;
    LiveResults::Positions positions;
    for (std::string name; in >> name;) {
      in >> positions[name];
    }
    if (version != 1 || !in.eof()) {
      return Error(Errc::kCorrupt,
                   fmt::format("cannot read how far the results were printed from topic {}; run "
                               "the version of the program that wrote it",
                               kFollowPositionsTopic));
    }
    return positions;
  }

  Status save() {
    std::string text = "1";
    for (const auto& [name, offset] : results_->positions()) {
      text += fmt::format(" {} {}", name, offset);
    }
    return saved_->save(std::move(text));
  }

  const Topology& topology_;
  const AppOptions settings_;
  const LiveResults::Outputs outputs_;
  const ResultPrinter printer_;
  std::unique_ptr<log::Producer> producer_;
  std::optional<cli::SavedValue> saved_;
  std::optional<LiveResults> results_;
};

}  // namespace

Status add_following(cli::StreamProgram& program, const Topology& topology,
                     cli::StreamOptions& options, const FileOptions& files,
                     const std::shared_ptr<ProgramRegistry>& registry) {
  const internal::UserTopics topics = internal::user_topics(topology);
  WEIR_TRY_ASSIGN(AppOptions settings, given_settings(program.defaults, options));
  settings.schema_registry = registry;
  // Shared, because std::function copies what it captures.
  WEIR_TRY_ASSIGN(const std::shared_ptr<FollowedInput> input,
                  FollowedInput::open(program.name, topics, settings, options.common, files));
  options.until_end = options.until_end || input->is_pipe();
  const SerdeEnvironment serdes{registry, settings.serde_settings};
  program.open_feeder = [=, &options](Backend& log) -> Result<std::unique_ptr<cli::Feeder>> {
    return std::unique_ptr<cli::Feeder>(new FollowFeeder(log, input, topics, serdes, options));
  };
  program.display = std::make_unique<FollowDisplay>(program.name, topology, std::move(settings),
                                                    options.common, files);
  return {};
}

}  // namespace weir::main_program
