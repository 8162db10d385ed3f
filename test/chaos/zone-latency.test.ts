import test from 'ava';
import { parseZoneLatency } from '../../chaos/zone-latency.js';

const zones = ['eu', 'us', 'ap', 'rack-1'];

for (const [setting, expected] of [
  ['typical', [80, 180, 60]],
  ['0', [0, 0, 0]],
  ['0.1s', [100, 100, 100]],
  ['us:eu=5ms', [5, 180, 60]],
  ['eu:rack-1=0, 30ms eu:us=7ms', [7, 30, 0]],
] as const) {
  test(`"${setting}" sets the round trips between zones, and none within a zone`, (t) => {
    const roundTripMs = parseZoneLatency(setting, zones);
    t.deepEqual(
      zones.map((zone) => roundTripMs('eu', zone)),
      [0, ...expected],
    );
    t.deepEqual(
      zones.map((zone) => roundTripMs(zone, 'eu')),
      [0, ...expected],
    );
  });
}

for (const [setting, message] of [
  ['', /is empty/],
  [60, /must be a string/],
  ['60', /with a unit/],
  ['-5ms', /expected TIME/],
  ['eu-us=5ms', /ZONE:ZONE=TIME/],
  ['eu:eu=5ms', /must differ/],
  ['eu:sa=5ms', /no zone sa, only eu, us/],
  ['eu:us=5ms,us:eu=6ms', /sets eu:us twice/],
  ['0,5ms', /sets the default twice/],
  ['5s', /at most/],
] as const) {
  test(`the zone latency ${JSON.stringify(setting)} is refused`, (t) => {
    t.throws(() => parseZoneLatency(setting as string, zones), { code: 'INVALID_ARGUMENT', message });
  });
}
