import { Writer } from "./bytes.js"

/**
 * The codec of a Schema writes no optional field into it whose value is `undefined`. Its bytes are only compared.
 *
 * @internal
 */
export class OmittingWriter extends Writer {}
