/**
 * Encodes a list of value versions: a dictionary of the writers' process IDs, followed by one column per version field.
 */
import { isIncarnation } from '../../../core/register/ballot.js';
import { VERSION_INDEX_MAX, type Version } from '../../../core/register/version.js';
import { CodecError } from '../codec-error.js';
import { Dictionary } from './dictionary.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import {
  indexAt,
  readIndexes,
  readIntegers,
  readUints,
  writeIndexes,
  writeIntegers,
  writeEmptyDictionaryList,
  writeUints,
} from './number-column.js';

export function writeVersions(writer: FrameWriter, versions: readonly Version[]): void {
  if (versions.length === 0) return writeEmptyDictionaryList(writer, 3);
  const incarnations = new Dictionary<string>(sameText, (incarnation) => incarnation);
  const positions = versions.map((version) => incarnations.indexOf(version.incarnation));
  writer.texts(incarnations.entries);
  writeIndexes(writer, positions, incarnations.entries.length);
  const times = versions.map((version) => version.time);
  writeIntegers(writer, times);
  const subs = versions.map((version) => version.sub);
  writeUints(writer, subs);
  const indexes = versions.map((version) => version.index);
  writeUints(writer, indexes);
}

export function readVersions(reader: FrameReader, count: number): Version[] {
  const incarnations = reader.texts(count, 16);
  if (!incarnations.every(isIncarnation))
    throw new CodecError('the process ID in a version must be 16 hexadecimal digits');
  const positions = readIndexes(reader, count, incarnations.length);
  const times = readIntegers(reader, count);
  const subs = readUints(reader, count);
  const indexes = readUints(reader, count, VERSION_INDEX_MAX);
  const versions = new Array<Version>(count);
  for (let i = 0; i < count; i += 1) {
    versions[i] = {
      time: times[i]!,
      incarnation: incarnations[indexAt(reader, positions, i)]!,
      sub: subs[i]!,
      index: indexes[i]!,
    };
  }
  return versions;
}

function sameText(a: string, b: string): boolean {
  return a === b;
}
