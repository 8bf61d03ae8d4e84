// Keeps each user's notes, and deletes them on request.
#include <weir/main.h>

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, std::string>{"chat"})
      .in_lanes(weir::Lanes<std::string, std::string, std::string>{"bot"},
                [](const weir::Record<std::string, std::string>& message, auto& session) {
                  if (message.value == "forget me") {
                    session.state().reset();
                    return weir::Outcome::ok();
                  }
                  session.state() = session.state().value_or("notes:") + " " + message.value;
                  session.forward({message.key, *session.state()});
                  return weir::Outcome::ok();
                })
      .to("replies");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "notes"});
}
