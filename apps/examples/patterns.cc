// Finds three patterns in each user's actions: A then B, A without B, and three in a row.
#include <weir/main.h>
#include <weir/state/json_serde.h>

using Text = std::string;
using Time = std::chrono::sys_seconds;
struct Action {
  Text user, kind;
  Time at;
};
WEIR_JSON(Action, user, kind, at)
struct Run {
  std::int64_t matches = 0;
};

int main(int argc, char** argv) {
  return weir::run_main(argc, argv, {.application_id = "patterns"}, [](weir::Program& p) {
    const Text a = p.option("a", "reset", "The first kind of action");
    const Text b = p.option("b", "login", "The kind that should follow it");
    const auto within = p.option("within", std::chrono::minutes(10), "How soon it should follow");
    const auto users = p.builder.from(weir::Topic<Text, Action>{"actions"}, &Action::at)
                           .group_by(&Action::user)
                           .named("users");

    // The state says that an A is waiting for its B. A further A starts the wait again.
    const auto on_action = [=](const weir::Record<Text, Action>& action, auto& user) {
      if (action.value.kind == a) {
        user.state() = true;
        user.cancel_timers();
        user.set_timer(action.value.at + within);
      } else if (action.value.kind == b && std::exchange(user.state(), std::nullopt)) {
        user.cancel_timers();
        user.forward(a + " then " + b);
      }
    };
    const auto on_timer = [=](const Text& /*name*/, weir::Timestamp /*time*/, auto& user) {
      user.state().reset();
      user.forward(a + " without " + b);
    };
    const auto pairs = users.process<bool, Text>("waiting", on_action, on_timer);

    const auto is_a = [a](const Action& action) { return action.kind == a; };
    const auto runs = users
                          .rolling("runs", weir::Last::records(3),
                                   weir::Columns<Action, Run>().count(&Run::matches, is_a))
                          .filter([](const Run& run) { return run.matches == 3; })
                          .map_values([a](const Run& /*run*/) { return a + " three in a row"; });
    pairs.merge(runs).to("matches");
  });
}
