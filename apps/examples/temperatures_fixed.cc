// temperatures.cc with the correction of docs/guide/replay.md.
#include <weir/main.h>
#include <weir/state/json_serde.h>

struct Reading {
  std::string room;
  double celsius = 0;
  std::chrono::sys_seconds at;
};
WEIR_JSON(Reading, room, celsius, at)

int main(int argc, char** argv) {
  using std::chrono::hours, std::chrono::minutes;
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, Reading>{"readings"}, &Reading::at)
      .filter([](const Reading& reading) { return reading.celsius != 85; })
      .group_by(&Reading::room)
      .windowed_by(weir::TimeWindows::tumbling(hours(1), weir::Grace{minutes(5)}))
      .emit(weir::Emit::kOnClose)
      .aggregate(
          "hottest", [] { return -273.15; },
          [](const Reading& reading, double hottest) { return std::max(hottest, reading.celsius); })
      .to("hourly-maxima");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "temperatures"});
}
