#include "apps/samples/orders/event_files.h"

#include "apps/lib/cli/output.h"
#include "apps/lib/input/iso_time.h"
#include "apps/lib/main/followed_input.h"
#include "apps/samples/orders/events.h"

#include <weir/runtime/clock.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <filesystem>
#include <functional>
#include <future>
#include <type_traits>
#include <utility>
#include <vector>

namespace weir::orders {
namespace {

using main_program::FollowedInput;
using main_program::SortedInput;

AppOptions skipping_invalid_lines() {
  AppOptions settings;
  settings.deserialization_exception_handler = "continue";
  return settings;
}

class EventFiles final : public cli::Feeder {
 public:
  explicit EventFiles(const Inputs& topics)
      : topics_(describe(topics)), files_(topics_, settings_, {}, notices_) {}

  template <class Event>
  Status add(const std::string& path, const std::string& topic) {
    if (path.empty()) {
      return {};
    }
    main_program::InputSource source{
        FileInput(topic, path, std::bind_front(&EventFiles::key_of<Event>, this))};
    source.file.format = {.input_format = "jsonl", .time_unit = "ms"};
    if (std::error_code ignored;
        std::filesystem::is_regular_file(path == "-" ? "/dev/stdin" : path, ignored)) {
      sources_.push_back(std::move(source));
      return {};
    }
    WEIR_TRY_ASSIGN(auto pipe, FollowedInput::open(source, topics_, settings_, notices_));
    pipes_.push_back(std::move(pipe));
    return {};
  }

  Status preload(log::Producer& producer) override {
    for (const main_program::InputSource& source : sources_) {
      WEIR_TRY(files_.read_source(source, nullptr));
    }
    for (const auto& pipe : pipes_) {
      WEIR_TRY(has_customers(*pipe) ? follow(*pipe, producer) : Status());
    }
    std::uint64_t count = 0;
    Status sent = files_.drain([&](const SortedInput::Record& record) -> Status {
      if (stop_) {
        return Error(Errc::kClosed,
                     fmt::format("interrupted after the first {} in time order, which another run "
                                 "on these files would repeat",
                                 cli::count_with_noun(count, "record")));
      }
      ++count;
      return send(producer, record);
    });
    WEIR_TRY(producer.flush());
    return sent;
  }

  Status run(log::Producer& producer, const std::string& /*topic*/) override {
    std::vector<std::future<Status>> readers;
    for (const auto& pipe : pipes_) {
      if (!has_customers(*pipe)) {
        readers.push_back(std::async(std::launch::async, [&] { return follow(*pipe, producer); }));
      }
    }
    for (std::future<Status>& reader : readers) {
      WEIR_TRY(reader.get());
    }
    if (refused()) {
      cli::say("orders: skipped {}; correct them and send them again\n",
               cli::count_with_noun(skipped(), "invalid line"));
    }
    return {};
  }

  void stop() override {
    stop_ = true;
    std::ranges::for_each(pipes_, &FollowedInput::stop);
  }
  bool refused() const override { return skipped() > 0; }

 private:
  template <class Event>
  Result<Event> read_line(ByteView line) {
    Result<Event> event = Serde<Event>::read(line);
    // Seconds with a fraction are invalid as milliseconds.
    const bool may_have_seconds = !event.ok() || cli::is_in_1970(event->time);
    const auto converted = may_have_seconds ? with_time_in_milliseconds(line) : std::nullopt;
    if (converted && !has_seconds_.exchange(true)) {
      cli::say("orders: times with ten digits are read as Unix seconds\n");
    }
    return converted ? Serde<Event>::read(*converted) : event;
  }

  template <class Event>
  Result<std::optional<std::string>> key_of(ByteView line) {
    WEIR_TRY_ASSIGN(const Event event, read_line<Event>(line));
    if (!std::is_same_v<Event, Customer> && event.time - system_clock().now() > kFutureMsMax) {
      return Error(Errc::kInvalidRecord, R"("time" is more than an hour in the future)");
    }
    return std::optional(event.key());
  }

  template <class Event>
  Result<internal::ExactTime> time_of(const RecordView& record) {
    WEIR_TRY_ASSIGN(const Event event, read_line<Event>(record.value.view()));
    return internal::ExactTime{event.time};
  }

  // The topology's own description of its inputs would read Unix seconds as milliseconds.
  internal::UserTopics describe(const Inputs& names) {
    internal::UserTopics topics;
    topics.inputs[names.customers] = {};
    topics.inputs[names.orders].probe = [this](const RecordView& record, const auto&...) {
      return time_of<Order>(record);
    };
    topics.inputs[names.payments].probe = [this](const RecordView& record, const auto&...) {
      return time_of<Payment>(record);
    };
    for (auto& [name, topic] : topics.inputs) {
      topic.value_layout = "json";
      topic.has_payload_time = name != names.customers;
    }
    return topics;
  }

  bool has_customers(const FollowedInput& pipe) const {
    return !topics_.inputs.at(pipe.file().topic).has_payload_time;
  }

  Status follow(FollowedInput& pipe, log::Producer& producer) {
    const Status read =
        pipe.run(FollowedInput::End::kNever, nullptr,
                 [&](const SortedInput::Record& record) { return send(producer, record); });
    Status sent = read.ok() ? producer.flush() : read;
    if (!sent.ok()) {
      stop();
    }
    return sent;
  }

  Status send(log::Producer& producer, const SortedInput::Record& line) const {
    const auto converted = has_seconds_ ? with_time_in_milliseconds(line.value) : std::nullopt;
    log::ProducerRecord record;
    record.topic = line.topic;
    record.key = line.key;
    record.value = converted ? ByteView(*converted) : line.value;
    return producer.send(record);
  }

  std::uint64_t skipped() const {
    std::uint64_t count = files_.skipped();
    for (const auto& pipe : pipes_) {
      count += pipe->skipped();
    }
    return count;
  }

  const internal::UserTopics topics_;
  const AppOptions settings_ = skipping_invalid_lines();
  cli::Notices notices_{[](const std::string& text) { cli::say("orders: {}\n", text); }};
  std::vector<main_program::InputSource> sources_;  // the regular files
  SortedInput files_;
  std::vector<std::unique_ptr<FollowedInput>> pipes_;
  std::atomic<bool> has_seconds_ = false;
  std::atomic<bool> stop_ = false;
};

}  // namespace

Result<std::unique_ptr<cli::Feeder>> open_event_files(const Inputs& paths, const Inputs& topics) {
  if (std::ranges::count(std::array{paths.customers, paths.orders, paths.payments}, "-") > 1) {
    return Error(Errc::kInvalidArgument, "only one input can be stdin; use files or named pipes");
  }
  auto files = std::make_unique<EventFiles>(topics);
  WEIR_TRY(files->add<Customer>(paths.customers, topics.customers));
  WEIR_TRY(files->add<Order>(paths.orders, topics.orders));
  WEIR_TRY(files->add<Payment>(paths.payments, topics.payments));
  return std::unique_ptr<cli::Feeder>(std::move(files));
}

}  // namespace weir::orders
