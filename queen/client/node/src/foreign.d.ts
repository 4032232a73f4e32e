/** An object of a library that the package does not depend on, so its type is unknown here. */
export type Foreign = any; // eslint-disable-line @typescript-eslint/no-explicit-any
