/**
 * The error for a state on disk that cannot be used, while its journal can.
 *
 * @internal
 */
import { StorageCorrupt } from "../../../../../storage/StorageError.js"

/** The state is damaged, missing, or does not belong to its journal. The copy of another member can replace it. */
export class StateDamaged extends StorageCorrupt {}

/** The state can be read, but the members have decided on another one. Executing the log again would not help. */
export class StateOutvoted extends StateDamaged {
  override get message(): string {
    return `${this.file} is wrong: ${this.detail}`
  }
}

/** Returns the damage that an engine has reported, as that of a state. */
export const asDamage = (error: StorageCorrupt): StateDamaged =>
  error instanceof StateDamaged
    ? error
    : new StateDamaged({ file: error.file, offset: error.offset, detail: error.detail })
