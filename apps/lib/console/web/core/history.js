// Remembers recent samples of counters and gauges, from which the page computes rates and trends.

/** @typedef {{time: number, value: bigint}} Sample */

/** Beyond these limits the oldest sample, and the series that was updated least recently, are forgotten. */
const SAMPLES_MAX = 450;
const SERIES_MAX = 4000;
const RATE_SPAN_MS = 10000;

/** @type {Map<string, Sample[]>} */
const series = new Map();

/**
 * Adds a sample unless it is already known, and returns the series.
 * @param {string} name
 * @param {string | number} sampleTime The server's, in milliseconds.
 * @param {import("./format.js").Quantity} value
 */
export function track(name, sampleTime, value) {
  const time = Number(sampleTime);
  const samples = series.get(name) ?? [];
  const last = samples.at(-1);
  if (value == null || last?.time === time) return samples;
  if (last && last.time > time) samples.length = 0;
  if (samples.push({ time, value: BigInt(value) }) > SAMPLES_MAX) samples.shift();
  series.delete(name);
  series.set(name, samples);
  if (series.size > SERIES_MAX) series.delete(series.keys().next().value ?? "");
  return samples;
}

/**
 * The increase of a counter per second over the last few samples. Null before the second sample, and after a reset.
 * @param {Sample[]} samples
 * @param {number} [spanMs]
 */
export function rateOf(samples, spanMs = RATE_SPAN_MS) {
  const last = samples.length - 1;
  let first = last;
  while (first > 0 && samples[first - 1].value <= samples[first].value) {
    if (first < last && samples[last].time - samples[first - 1].time > spanMs) break;
    first--;
  }
  return first >= last ? null : slope(samples[first], samples[last]);
}

/**
 * The rate of a counter at each sample but the first.
 * @param {Sample[]} samples
 */
export function ratePoints(samples) {
  return samples.slice(1).flatMap((sample, index) =>
    sample.value < samples[index].value ? [] : [{ x: sample.time, y: slope(samples[index], sample) }]);
}

/** @param {Sample[]} samples */
export function valuePoints(samples) {
  return samples.map(({ time, value }) => ({ x: time, y: Number(value) }));
}

/**
 * The change per second.
 * @param {Sample} from
 * @param {Sample} to
 */
function slope(from, to) {
  return (Number(to.value - from.value) * 1000) / (to.time - from.time);
}
