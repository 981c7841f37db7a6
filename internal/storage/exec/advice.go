package exec

// replaceVoterAdvice is the last resort for a metadata directory that cannot be recovered.
const replaceVoterAdvice = "remove this voter and add it with a new directory, which discards its copy of the metadata " +
	"and is safe only while the other voters have a leader"
