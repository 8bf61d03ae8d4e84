#include <weir/weir.h>

#include <iostream>

constexpr weir::Topic<std::string, std::string> kChat{"chat"};
constexpr weir::Topic<std::string, std::string> kReplies{"replies"};
constexpr weir::Lanes<std::string, std::string, std::int64_t> kBot{"bot"};

weir::Status answer_chats() {
  weir::SessionProcessorOptions pool;
  pool.lanes.workers_max = 64;  // threads are added while handlers block
  weir::StreamBuilder builder;
  builder.from(kChat)
      .in_lanes(kBot, pool,
                [](const weir::Record<std::string, std::string>& message, auto& lane) {
                  if (message.value.empty()) {
                    return weir::Outcome::dead({weir::Errc::kInvalidRecord, "says nothing"});
                  }
                  const std::int64_t number = lane.state().value_or(0) + 1;
                  lane.state() = number;
                  const std::string reply = std::to_string(number) + ". " + message.value;
                  lane.forward({.key = message.key, .value = reply});
                  return weir::Outcome::ok();
                })
      .to(kReplies);

  WEIR_TRY_ASSIGN(const auto log, weir::log::EmbeddedLog::open("weir-data"));
  const weir::AppOptions options{.application_id = "chat", .state_dir = log->state_directory()};
  WEIR_TRY(weir::run_until_signal(std::move(builder).build(), options, *log));
  return log->close();
}

int main() {
  const weir::Status done = answer_chats();
  std::cerr << (done.ok() ? "" : done.error().message() + "\n");
  return done.ok() ? 0 : 1;
}
