/** Returns the arguments with which Node.js runs a program of examples/. */
export const example = async (name: string): Promise<Array<string>> => ["scripts/example.mjs", name]
